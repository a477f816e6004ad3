// An Express shop with an embedded worker, equivalent to fastapi_shop.py.
import {rmSync, writeFileSync} from "node:fs";
import {createRequire} from "node:module";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";
import {fileURLToPath} from "node:url";

// Runs in a process of its own.
export default async function label({number}) {
  const mark = `${process.env.HANDLERS}/${process.pid}`;
  writeFileSync(mark, "");
  await sleep(300);
  rmSync(mark);
  return number;
}

async function main() {
  const express = createRequire(import.meta.url)("express");
  const {Client, OutcomeUnknown, Unavailable} = await import("../../../../client/javascript/lib/index.js");
  const {Worker} = await import("../../../../client/javascript/lib/worker.js");
  const client = new Client();
  const app = express();
  app.post("/orders/:number", async (request, response, next) => {
    const number = Number(request.params.number);
    const name = number % 50 ? "order.confirm" : "order.label";
    try {
      await client.enqueue(name, {number}, {queue: "express", key: `express-${number}`});
      response.status(202).end();
    } catch (error) {
      if (error instanceof Unavailable || error instanceof OutcomeUnknown) response.status(503).end(error.message);
      else next(error);
    }
  });
  const worker = new Worker({client, queues: ["express"], concurrency: 8})
    .handle("order.confirm", async ({number}) => {
      await sleep(50);
      return number;
    })
    .handle("order.label", new URL(import.meta.url), {process: true});
  worker.start();
  const server = app.listen(Number(process.argv[2]), "127.0.0.1");
  process.once("SIGTERM", () => {
    server.close();
    worker.end();
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) main(); // what it throws ends the process
