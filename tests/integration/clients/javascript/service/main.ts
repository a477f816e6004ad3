// The shop's entry point: a web server on $PORT and two workers in one process.
import {createServer} from "node:http";
import {json} from "node:stream/consumers";
import {order, runWorkers} from "./shop";

const server = createServer(async (request, response) => {
  response.end(JSON.stringify(await order((await json(request)) as never)));
}).listen(Number(process.env.PORT), "127.0.0.1");

runWorkers().then(() => server.close());
