#!/usr/bin/env bash
# Deploys an application from the newest create-next-app with the JavaScript README's instrumentation.js, built with each bundler.
# The application is empty, because the default template downloads fonts. Arguments select parts, and a build must come first.
# shellcheck source=tests/integration/frameworks/javascript.sh
. "$(dirname "${BASH_SOURCE[0]}")/javascript.sh"
# shellcheck source=tests/integration/clients/javascript/service/check.sh
. "$root/tests/integration/clients/javascript/service/check.sh"
export PATH=$scratch/app/node_modules/.bin:$PATH NEXT_TELEMETRY_DISABLED=1 XDG_CONFIG_HOME=$scratch INVOICE_MODULE=$scratch/invoice.cjs

quietly npx --yes create-next-app@latest app --empty --yes --use-npm --disable-git --no-agent-feedback
cd app || exit 1
quietly npm install pg @types/pg
install_kathikon
blocks "$readme" ../page
mkdir app/orders && cp ../page/instrumentation.js "$here/orders.ts" . || exit 1
quietly esbuild "$root/tests/integration/clients/javascript/service/invoice.ts" --bundle --platform=node --outfile="$INVOICE_MODULE"

cat >worker.js <<'JAVASCRIPT'
import {pathToFileURL} from "node:url";
import {Worker} from "kathikon/worker";
import {confirmOrder} from "./orders";

const handlerModule = pathToFileURL(process.env.INVOICE_MODULE);
const crash = () => new Promise(() => setTimeout(() => JSON.parse("an uncaught exception")));

export const worker = new Worker({queues: ["default", "maintenance"], graceMs: 600000})
  .handle("confirm", ({name}) => confirmOrder(name))
  .handle("crash", crash)
  .handle("thread", handlerModule)
  .handle("process", handlerModule, {process: true});
JAVASCRIPT
cat >app/orders/route.ts <<'TYPESCRIPT'
import {Client} from "kathikon";
import {type NextRequest, after} from "next/server";
import {callService, saveOrder} from "../../orders";

const client = new Client();

export async function POST(request: NextRequest) {
  const name = request.nextUrl.searchParams.get("name") as string;
  await saveOrder(name);
  await client.enqueue("confirm", {name});
  after(() => callService("background", name).then(() => callService("finished", name)));
  return new Response(null, {status: 202});
}
TYPESCRIPT

# Starts the built application in the background, with a new node.
start_next() {
  start_node "next-$BASHPID"
  pick_port
  next start -H 127.0.0.1 -p "$port" >"$scratch/next.log" 2>&1 &
}

# exits_after SIGNAL CODE: signals the application, which must exit with that code.
exits_after() {
  kill -"$1" $! && unless_hung tail --pid $! -s 0.1 -f /dev/null || return 1
  wait $!
  [ $? = "$2" ]
}

# finishes_modules SIGNAL CODE: the handlers in a thread and in a process finish their jobs during the shutdown.
finishes_modules() {
  local task id ids=()
  start_next
  for task in thread process; do
    id=$("$kathikon" enqueue "$task" --queue maintenance --args '{}') && within 60 has_progress "$id" || return 1
    ids+=("$id")
  done
  exits_after "$@" || return 1
  for id in "${ids[@]}"; do "$kathikon" show "$id" --json | jq -e '.result | fromjson == "saved"' || return 1; done
}

# built_with FLAG...: builds the application, and deploys it.
built_with() {
  npm run build -- "$@" && deploy --background --start 'next start -H 127.0.0.1' && finishes_modules INT 130
}

with_turbopack() {
  built_with
}

with_webpack() {
  built_with --webpack
}

# Next.js installs no signal handlers if this variable is set, so the recipe itself must exit.
manual_signals() {
  NEXT_MANUAL_SIG_HANDLE=true finishes_modules TERM 0
}

# Next.js handles the exception, and the worker fails the attempt that hangs.
uncaught_exception() {
  local id
  start_next
  id=$("$kathikon" enqueue crash --args '{}' --max-attempts 1) || return 1
  unless_hung "$kathikon" wait "$id"
  "$kathikon" show "$id" --json | jq -e '.errors[0].reason | test("SyntaxError")' && exits_after TERM 143
}

worker_that_cannot_start() {
  KATHIKON_SESSION_TTL_MS=never start_next
  unless_hung curl -fs --retry 600 --retry-delay 1 --retry-connrefused -o /dev/null "127.0.0.1:$port" &&
    expect_text "$scratch/next.log" 'KATHIKON_SESSION_TTL_MS must be an integer' && exits_after TERM 143
}

# The generated application has no test command, only a linter.
run_linter() {
  npm run lint
}

[ $# -gt 0 ] || set -- with_turbopack manual_signals uncaught_exception worker_that_cannot_start run_linter with_webpack
run_parts "$@"
postgres_stop
passed "$(next --version) on Node.js $(node --version)"
