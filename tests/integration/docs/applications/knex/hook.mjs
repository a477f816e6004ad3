// A worker with the manual's transaction hook. Its job writes a row in each attempt, and fails once.
import {AsyncLocalStorage} from "node:async_hooks";
import process from "node:process";
import {runInNewContext} from "node:vm";
import knex from "knex";
import {Worker} from "kathikon/worker";

const db = knex({client: "pg", connection: process.env.DATABASE_URL}), storage = new AsyncLocalStorage();
const worker = new Worker({queues: ["short"], ...runInNewContext(`({${process.env.HOOK}})`, {db, storage})});
worker.handle("book", async (_, {attempt}) => {
  await storage.getStore()("bookings").insert({attempt});
  if (attempt === 1) throw new Error("interrupted");
});
worker.run();
