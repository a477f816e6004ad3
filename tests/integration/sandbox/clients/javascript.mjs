// The JavaScript client of test_clients.py.
import process from "node:process";
import {createInterface} from "node:readline";
import {Client} from "../../../../client/javascript/lib/index.js";
import {Worker} from "../../../../client/javascript/lib/worker.js";

const queue = process.argv[2];
const client = new Client();

async function main() {
  for await (const line of createInterface({input: process.stdin})) {
    await client.enqueue("mail", {line}, {queue});
    console.log("enqueued");
  }
  const worker = new Worker({client, queues: [queue]});
  worker.handle("mail", () => console.log("ran"));
  await worker.run();
}
main();
