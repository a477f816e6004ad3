// A handler that adds three members to its own batch. It can also run in a separate thread or process.
import {Client} from "kathikon";

export default async (args, job) => {
  const client = new Client();
  await client.enqueue("leaf", {}, {batch: job.batch});
  await client.enqueueMany([{worker: "leaf", batch: job.batch}]);
  await client.batch({outer: job.batch}, (inner) => inner.enqueue("leaf"));
};
