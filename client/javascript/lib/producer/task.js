// Task definitions, which can name their client. index.d.ts is the API reference.
import {wrongType} from "../base/options.js";
import {Client} from "./client.js";
import {DefinedJob, bodyOf, taskClient} from "./job.js";

let defaultClient; // created on first use, because a program can load its environment after it has defined its tasks

class Task extends DefinedJob {
  async enqueue(args, options) {
    const client = this.options[taskClient] || defaultClient || (defaultClient = new Client());
    return client.enqueue(this, args, options);
  }
}

export function defineJob(name, given, extra) {
  if (typeof given === "function" || typeof extra === "function") {
    throw new TypeError(`${name}: defineJob() does not take a handler; register it with worker.handle(task, handler)`);
  }
  if (given && typeof given !== "object") throw wrongType("the task options", "an object", given);
  const {client, ...options} = given || {};
  bodyOf({worker: name, ...options}); // validates the options early
  if (client === undefined) return new Task(name, options);
  if (!client || !client.transport) throw new TypeError(`${name}: client must be a Client, such as new Client({url})`);
  client.transport.settings.isNamedByTask = true;
  return new Task(name, {...options, [taskClient]: client});
}
