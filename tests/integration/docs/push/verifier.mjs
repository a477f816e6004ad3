// Usage: verifier.mjs PORT SECRET. An endpoint that checks signatures with the reference library, and returns each job's arguments.
import {createServer} from "node:http";
import {argv} from "node:process";
import {buffer} from "node:stream/consumers";
import {Webhook} from "standardwebhooks";

const [port, secret] = argv.slice(2);
createServer(async (request, response) => {
  try {
    const job = new Webhook(secret).verify(await buffer(request), request.headers);
    response.writeHead(job.ping ? 204 : 200, {"Content-Type": "application/json", "Kathikon-Handled": "true"}).end(JSON.stringify(job.args));
  } catch (error) {
    console.log(error.message);
    response.writeHead(401).end();
  }
}).listen(port, "127.0.0.1");
