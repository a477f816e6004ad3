// Runs `kathikon sandbox`, the temporary cluster behind cluster(). testing.d.ts is the API reference.
import {spawn} from "node:child_process";
import {existsSync} from "node:fs";
import process from "node:process";
import {createInterface} from "node:readline";

// Calls `test(nodes)` while the cluster runs. Prefers the CLI in the directory of `server`, the path of kathikond.
export async function withSandbox(server, settings, test) {
  const beside = server.replace(/[^/]*$/, "kathikon");
  const program = existsSync(beside) ? beside : "kathikon";
  const child = spawn(program, ["sandbox", "--json", "--settings", settings], {stdio: ["pipe", "pipe", "inherit"], env: process.env});
  const failure = await new Promise((resolve) => child.on("spawn", resolve).on("error", resolve));
  if (failure) throw new Error(`${failure.message}. Install the kathikon-server package, or put the CLI on the PATH`);
  const exited = new Promise((resolve) => child.on("exit", resolve));
  child.stdin.on("error", () => undefined); // the missing response reports the exit
  const lines = createInterface({input: child.stdout})[Symbol.asyncIterator]();
  const response = async () => {
    const status = JSON.parse((await lines.next()).value || '{"error": "the command has exited"}');
    if (status.error) throw new Error(`kathikon sandbox: ${status.error}`);
    return status;
  };
  const send = (command) => {
    child.stdin.write(`${command}\n`);
    return response();
  };
  const change = (verb) => async (node = "all") => {
    await send(`${verb} ${node}`);
  };
  const [kill, stop, start] = ["kill", "stop", "start"].map(change);
  try {
    const {url} = await response();
    return await test({url, kill, stop, start, killLeader: () => kill("leader"), leader: async () => (await send("status")).leader});
  } finally {
    child.kill();
    await exited;
  }
}
