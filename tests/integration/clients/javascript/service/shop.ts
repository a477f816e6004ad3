// The shop's request handler and workers. INVOICE_MODULE is the path of the built handler module.
import {pathToFileURL} from "node:url";
import {Client} from "kathikon";
import {Worker} from "kathikon/worker";
import {untilStopping} from "./invoice";
import {type Line, charge, compact, fulfil, invoice, reindex, sweep} from "./jobs";

const client = new Client();

// Enqueues an order and waits for its invoice. Errors are returned by name, which a minifier must not change.
export async function order(lines: Line[]): Promise<object> {
  try {
    const batchId = await (await client.enqueue(fulfil, {lines})).result();
    const batch = await client.request("GET", `/v1/batches/${batchId}`, undefined, {wait_ms: 600000});
    return {invoice: await client.result(batch.job_id)};
  } catch (error) {
    return {error: (error as Error).name};
  }
}

export function runWorkers(): Promise<unknown> {
  const handlerModule = pathToFileURL(process.env.INVOICE_MODULE as string);
  const graceMs = 3600000;
  const orders = new Worker({client, graceMs})
    .handle(fulfil, async ({lines}, job) => {
      const batch = await client.batch({key: job.id, then: {worker: invoice}}, async (open) => {
        for (const line of lines) await open.enqueue(charge, line);
      });
      return batch.id;
    }, {discardOn: [TypeError]})
    .handle(charge, ({cents}) => cents)
    .handle(invoice, handlerModule);
  const maintenance = new Worker({client, graceMs})
    .handle(reindex, (args, job) => untilStopping(job))
    .handle(compact, handlerModule)
    .handle(sweep, handlerModule, {process: true});
  return Promise.all([orders.run(), maintenance.run()]);
}
