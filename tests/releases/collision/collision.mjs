// Repeats an enqueue whose key another team has used, adds a dependent job, and cancels the first job.
import {Client} from "kathikon";

async function main() {
  const client = new Client();
  const send = (options) => client.enqueue("send", {}, {queue: "mail.javascript", ...options});
  const first = await send({key: "javascript"});
  const again = await send({key: "javascript"});
  const follower = await send({after: [first]});
  await client.cancel(first.id);
  console.log(first.outcome, again.outcome, follower.outcome);
}

main();
