// Usage: lossy.mjs PORT NODE_URL. Forwards each request to a node, prints the status, and closes the connection without a response.
import {createServer, request as forward} from "node:http";
import {argv} from "node:process";

const [port, node] = argv.slice(2);
createServer((request) => {
  const headers = {...request.headers, host: new URL(node).host};
  request.pipe(forward(node + request.url, {method: request.method, headers}, (response) => {
    console.log(response.resume().statusCode);
    request.socket.destroy();
  }));
}).listen(port, "127.0.0.1");
