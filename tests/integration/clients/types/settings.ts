// Imports from each of the package's three modules. It must compile under every common TypeScript configuration.
import {Client} from "kathikon";
import {recorded} from "kathikon/testing";
import {Attempt, Worker} from "kathikon/worker";

interface Jobs {
  add: {args: {a: number; b: number}; result: number};
}

new Worker<Jobs>({queues: ["sums"]}).handle("add", ({a, b}, job: Attempt) => a + b + job.attempt);

export function sum(): Promise<number> {
  return recorded(async (jobs) => {
    const job = await new Client<Jobs>().enqueue("add", {a: 1, b: 2});
    return jobs.length + (await job.result());
  });
}
