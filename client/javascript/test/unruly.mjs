// A handler module that misbehaves in the way that its arguments name.
import assert from "node:assert/strict";
import process from "node:process";
import {setImmediate as nextTurn} from "node:timers/promises";
import {parentPort} from "node:worker_threads";

let resumeLeftover;

const ways = {
  cause: () => Promise.reject(new Error("outer", {cause: new RangeError("inner")})),
  stray: () => new Promise(() => void Promise.reject(new Error("stray"))),
  function: () => ({callback() {}}),
  message() {
    if (parentPort) parentPort.postMessage("ready");
    else process.send({ready: true});
    return "after a message";
  },
  signals() {
    for (const name of ["SIGTERM", "SIGINT", "SIGHUP"]) process.kill(process.pid, name); // as a service manager does
    return nextTurn("survived");
  },
  leave() {
    new Promise((resolve) => (resumeLeftover = resolve)).then(() => assert.fail("left behind"));
    return "leave";
  },
  trigger() {
    resumeLeftover();
    return nextTurn("trigger");
  },
};

export default ({how}) => ways[how]();
