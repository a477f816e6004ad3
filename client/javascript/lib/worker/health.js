// The health file, whose existence and modification time tell a probe that the worker's event loop is running.
import fs from "node:fs";
import {resolve} from "node:path";
import {safely} from "../base/safely.js";
import {newId} from "../producer/job.js";

const touchMs = 2000;

export class HealthFile {
  // Removes the file of an earlier run. Throws if the path is unusable. `log` receives the first later failure.
  constructor(path, log) {
    Object.assign(this, {path: resolve(path), log, timer: null, hasFailed: false});
    const trial = resolve(path, "..", `.kathikon-${newId()}`); // a probe must not see the file itself yet
    try {
      if (fs.existsSync(path) && !fs.statSync(path).isFile()) throw new Error("it is not a regular file");
      fs.rmSync(path, {force: true});
      fs.writeFileSync(trial, "");
      fs.rmSync(trial);
    } catch (error) {
      throw new Error(`cannot use the health file ${path} (${error.code || error.message}); choose a file in a writable directory`, {cause: error});
    }
  }

  // Creates the file and keeps touching it. Later calls do nothing.
  start() {
    if (this.timer) return;
    const touch = () => this._update(() => fs.writeFileSync(this.path, ""));
    this.timer = setInterval(touch, touchMs);
    touch();
  }

  stop() {
    clearInterval(this.timer);
    this._update(() => fs.rmSync(this.path, {force: true}));
  }

  _update(change) {
    safely(change, (error) => {
      if (!this.hasFailed) this.log(`kathikon: cannot update the health file: ${error.message}`, "warning");
      this.hasFailed = true;
    });
  }
}
