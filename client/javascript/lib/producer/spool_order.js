// Finds the jobs that must follow a spooled job. See "Keep the order" in client/writing-a-client.md.
// The checks are synchronous and bounded, so concurrent enqueues still reach the cluster in the order of their calls.
import fs from "node:fs";
import path from "node:path";

/** @typedef {{id: string, queue?: string, batch?: string, after?: string[], group_ordered?: boolean}} Body */

const scanFiles = 256; // the most markers or files that one check reads
const scanBytes = 1 << 20;
const markTries = 8;

/** @type {(error: unknown) => string | undefined} */
const codeOf = (error) => /** @type {{code?: string}} */ (error).code;

/** @type {(id: string) => string} */
export const plainId = (id) => String(id).replaceAll("-", "").toLowerCase();

/** @type {(body: Body) => string[]} */
export const dependencies = ({after}) => (Array.isArray(after) ? after.map(plainId) : []);

/** @type {(spool: string, body: Body) => string} */
function markerDirectory(spool, {queue}) {
  return path.join(spool, `${String(queue ?? "").replace(/[^\w.:/-]/g, "").replaceAll("/", "+") || "default"}.ordered`);
}

/** @type {(directory: string) => Promise<void>} */
export async function syncDirectory(directory) {
  const file = await fs.promises.open(directory, "r");
  await file.sync().finally(() => file.close());
}

/** @type {(error: unknown) => void} */
function ignoreExisting(error) {
  if (codeOf(error) !== "EEXIST") throw error;
}

/**
 * Creates the markers for the published file `name`, and returns whether it has any.
 * @type {(spool: string, name: string, bodies: Body[]) => Promise<boolean>}
 */
export async function mark(spool, name, bodies) {
  const directories = new Set(bodies.filter((body) => body.group_ordered).map((body) => markerDirectory(spool, body)));
  for (const directory of directories) {
    const share = async () => fs.promises.chmod(directory, ((await fs.promises.stat(spool)).mode & 0o777) | 0o070);
    for (let tries = 1; ; tries++) { // another process can remove the empty directory
      try {
        await fs.promises.mkdir(directory).then(share, ignoreExisting);
        await fs.promises.writeFile(path.join(directory, name), "", {flag: "wx", mode: 0o640}).catch(ignoreExisting);
        await syncDirectory(directory);
        break;
      } catch (error) {
        if (tries === markTries) throw error;
      }
    }
  }
  return directories.size > 0;
}

/**
 * Returns whether `test` holds for a job file or marker in a directory, or whether the directory has too many to tell.
 * @type {(directory: string, test: (name: string) => boolean) => boolean}
 */
function mayHave(directory, test) {
  let entries;
  try {
    entries = fs.opendirSync(directory);
    for (let count = 0, entry; (entry = entries.readSync());) {
      if (!entry.name.endsWith(".jobs") || entry.name.startsWith(".")) continue;
      if (count++ === scanFiles || test(entry.name)) return true;
    }
    return false;
  } catch (error) {
    return codeOf(error) !== "ENOENT";
  } finally {
    entries?.closeSync();
  }
}

/** @type {(remove: (name: string) => void, name: string) => void} */
function tidy(remove, name) {
  try {
    remove(name);
  } catch {
    // Another process has removed or filled it.
  }
}

/**
 * Returns whether a marker in `directory` may belong to an undelivered file. Removes stale markers.
 * @type {(spool: string, directory: string) => boolean}
 */
function isWaiting(spool, directory) {
  const found = mayHave(directory, (name) => {
    if (fs.lstatSync(path.join(spool, name), {throwIfNoEntry: false})) return true;
    tidy(fs.unlinkSync, path.join(directory, name));
    return false;
  });
  if (!found) tidy(fs.rmdirSync, directory);
  return found;
}

/**
 * Returns the ids of the undelivered jobs, or null if the spool is too large or unreadable.
 * @type {(spool: string) => Set<string> | null}
 */
function spooledIds(spool) {
  const ids = new Set();
  let bytes = 0;
  const isUnknown = mayHave(spool, (name) => {
    try {
      const about = fs.lstatSync(path.join(spool, name));
      if (!about.isFile()) return false;
      if ((bytes += about.size) > scanBytes) return true;
      for (const [, id] of fs.readFileSync(path.join(spool, name), "latin1").matchAll(/"id": *"([0-9A-Fa-f-]{32,36})"/g)) ids.add(plainId(id));
      return false;
    } catch (error) {
      return codeOf(error) !== "ENOENT";
    }
  });
  return isUnknown ? null : ids;
}

/**
 * Returns for each job whether it must go to the spool, because it follows an undelivered job.
 * @type {(spool: string, bodies: Body[]) => boolean[]}
 */
export function followers(spool, bodies) {
  const waiting = new Map();
  const ids = bodies.some((body) => !body.batch && dependencies(body).length > 0) ? spooledIds(spool) : new Set();
  return bodies.map((body) => {
    if (body.batch) return false;
    let follows = dependencies(body).some((id) => !ids || ids.has(id));
    if (body.group_ordered) {
      const directory = markerDirectory(spool, body);
      follows ||= waiting.get(directory) ?? isWaiting(spool, directory);
      waiting.set(directory, follows);
    }
    if (follows) ids?.add(plainId(body.id));
    return follows;
  });
}
