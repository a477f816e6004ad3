// Jobs on this machine's own disk, for `kathikon relay --spool` to hand over. docs/guides/spool.md has the format of the files.
import {Buffer} from "node:buffer";
import {randomBytes} from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import {Invalid} from "./errors.js";
import {newBody, withId} from "./job.js";
import {textOf} from "./json.js";
import {numberOf} from "./typed.js";

const fileJobs = 1000;
const freeShare = 10; // less than a tenth of the file system: nothing is spooled

// A job with a time instead of a delay, which would begin anew with each try: then it would be another job.
export function dated(job) {
  if (job.delayMs === undefined || job.delayMs === null || job.at !== undefined) return job;
  return {...job, delayMs: undefined, at: Date.now() + Math.round(numberOf(job.delayMs, "delayMs"))};
}

// The same content as over HTTP. There `meta` is any JSON, but in a file of the `kathikon` tool it is a text.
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

// A folder that a relay hands over. enqueue() always writes there, for jobs of a cluster that is far away.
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

  // Resolves to the id of the job once it is on this machine's disk.
  async enqueue(worker, args, options) {
    const job = withId(typeof worker === "object" && args === undefined ? worker : {worker, args, ...options});
    if (job.batch) throw new Invalid("batch: batch members cannot be spooled, because the batch may finish before they are relayed", {field: "batch"});
    await this.write([dated(job)]);
    return job.id;
  }

  // Writes jobs without a delay, in files that are there as a whole or not at all. Rejects if the disk is nearly full.
  async write(jobs) {
    const disk = await fs.promises.statfs(this.folder);
    if (disk.bavail < Math.floor(disk.blocks / freeShare) || disk.ffree < Math.floor(disk.files / freeShare)) {
      throw new Error(`the file system of ${this.folder} has less than 10% free`);
    }
    const lines = jobs.map(lineOf);
    for (let at = 0; at < lines.length; at += fileJobs) await this._write(lines.slice(at, at + fileJobs).join(""));
  }

  async _write(text) {
    this.lastMs = Math.max(Date.now(), this.lastMs + 1); // so that jobs keep their order
    const name = `${String(this.lastMs).padStart(13, "0")}-${randomBytes(8).toString("hex")}.jobs`;
    const hidden = path.join(this.folder, `.${name}`);
    try {
      await synced(hidden, "wx", 0o600, async (file) => {
        await file.chmod(0o640); // the relay may be another user of the folder's group, whatever the umask is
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
