// Writes jobs to a local spool for `kathikon relay --spool`. See docs/guides/spool.md for the file format.
import {Buffer} from "node:buffer";
import {randomBytes} from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import {Invalid} from "./errors.js";
import {newBody, withId} from "./job.js";
import {textOf} from "./json.js";
import {numberOf} from "./typed.js";

const fileJobs = 1000;
const freeShare = 10; // stop spooling when less than 1/10 of the file system is free

// Returns the job with its delay converted to an absolute time, so that every resend describes the same job.
export function dated(job) {
  if (job.delayMs === undefined || job.delayMs === null || job.at !== undefined) return job;
  return {...job, delayMs: undefined, at: Date.now() + Math.round(numberOf(job.delayMs, "delayMs"))};
}

// Encodes a job as a spool line. It matches the HTTP body, except that `meta` is encoded as a string.
function lineOf(job) {
  const {meta, ...body} = newBody(job);
  if (meta !== undefined) body.meta_base64 = Buffer.from(textOf(meta)).toString("base64");
  return `${textOf(body)}\n`;
}

async function synced(name, flags, mode, does) {
  const file = await fs.promises.open(name, flags, mode);
  try {
    await does(file);
    await file.sync();
  } finally {
    await file.close();
  }
}

// A spool directory that a relay forwards to the cluster. Use it directly to avoid waiting for a distant cluster.
export class Spool {
  constructor(folder) {
    try {
      fs.accessSync(path.join(folder, "."), fs.constants.W_OK | fs.constants.X_OK);
    } catch (error) {
      throw new Invalid(`spool: ${folder} is not a writable directory (${error.code}); kathikon relay --spool creates it`, {field: "spool"});
    }
    this.folder = folder;
    this.lastMs = 0;
  }

  // Writes a job to the spool and resolves to its id once it is on disk.
  async enqueue(worker, args, options) {
    const job = withId(typeof worker === "object" && args === undefined ? worker : {worker, args, ...options});
    if (job.batch) throw new Invalid("batch: batch members cannot be spooled, because the batch may finish before they are relayed", {field: "batch"});
    await this.write([dated(job)]);
    return job.id;
  }

  // Writes jobs to files, each atomically. Pass the jobs through dated() first. Rejects if the disk is nearly full.
  async write(jobs) {
    const disk = await fs.promises.statfs(this.folder);
    if (disk.bavail < Math.floor(disk.blocks / freeShare) || disk.ffree < Math.floor(disk.files / freeShare)) {
      throw new Error(`the file system of ${this.folder} has less than 10% free`);
    }
    const lines = jobs.map(lineOf);
    for (let at = 0; at < lines.length; at += fileJobs) await this._write(lines.slice(at, at + fileJobs).join(""));
  }

  async _write(text) {
    this.lastMs = Math.max(Date.now(), this.lastMs + 1); // file names sort by time, which keeps the jobs in order
    const name = `${String(this.lastMs).padStart(13, "0")}-${randomBytes(8).toString("hex")}.jobs`;
    const hidden = path.join(this.folder, `.${name}`);
    try {
      await synced(hidden, "wx", 0o600, async (file) => {
        await file.chmod(0o640); // override the umask: the relay may be another user in the group
        await file.writeFile(text);
      });
      await fs.promises.rename(hidden, path.join(this.folder, name));
    } catch (error) {
      await fs.promises.rm(hidden, {force: true});
      throw error;
    }
    await synced(this.folder, "r", 0, () => {});
  }
}
