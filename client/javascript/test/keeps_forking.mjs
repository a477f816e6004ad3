// A handler that runs `script` in `lanes` parallel shells, and restarts each shell twice after it exits.
import {spawn} from "node:child_process";
import {once} from "node:events";

export default function keepsForking({script, lanes, input, output}) {
  async function lane() {
    for (let start = 0; start < 3; start++) await once(spawn("sh", ["-c", script, input, output], {stdio: "ignore"}), "exit");
  }
  return Promise.all(Array.from({length: lanes}, lane));
}
