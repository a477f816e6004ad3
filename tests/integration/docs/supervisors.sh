#!/usr/bin/env bash
# A slow check of graceful shutdown under the real pm2, uvicorn and npm. The tools run in a network namespace, because they would look
# for updates. Arguments select parts.
if [ -z "${KTH_SUPERVISORS:-}" ]; then
  environment=$(dirname "${BASH_SOURCE[0]}")/../../support/environment
  # With Python 3.15, micromamba falls back to an old FastAPI.
  conda=$("$environment" conda python=3.14 uvicorn fastapi) && npm=$("$environment" npm nodemon@3 pm2@7) &&
    "$environment" locked "$(dirname "${BASH_SOURCE[0]}")/../third_party" >/dev/null || exit 1
  KTH_SUPERVISORS=$conda/bin:$npm/node_modules/.bin exec unshare -n "$0" "$@"
fi
ip link set lo up || exit 1
# shellcheck source=tests/integration/development/application.sh
. "$(dirname "${BASH_SOURCE[0]}")/../development/application.sh"
export PATH=$KTH_SUPERVISORS:$build:$PATH PM2_HOME=$scratch/pm2 RUBYLIB=$root/client/ruby/lib

with_pm2() {
  trap 'pm2 kill' EXIT
  cd "$root" && tests/integration/docs/test_applications.sh knex_under_pm2
}

# A request that never ends must not hold up the worker's shutdown. The job also covers the TaskGroup of Python 3.13.
with_uvicorn() {
  local command server id
  blocks "$root/docs/guides/django.md" .
  cat >>fastapi_shop.py <<'PYTHON'
import asyncio, pathlib
from kathikon import current

async def scan():
    while True:
        current().check()
        await asyncio.sleep(0)

@task("version", queue="fastapi")
async def version():
    current().progress(1)
    async with asyncio.TaskGroup() as group:
        group.create_task(scan())

@app.get("/endless")
async def endless():
    pathlib.Path("requested").touch()
    await asyncio.Event().wait()
PYTHON
  command=$(grep -o 'uvicorn fastapi_shop:app[a-z0-9 -]*' "$root/docs/guides/django.md") && pick_port || return 1
  $command --port "$port" &
  server=$!
  kathikon queues set fastapi --max-attempts 1 && id=$(start_job fastapi) && within 60 listens "$port" || return 1
  curl -s --noproxy '*' "http://127.0.0.1:$port/endless" &
  within 60 test -e requested && kill "$server" && within 60 job_is "$id" '.state == "available" and .attempts == 0'
}

# finishes_under_npm QUEUE COMMAND: sends one SIGTERM to the process group of an npm script, whose job must still get its grace period.
finishes_under_npm() {
  local id
  jq -n --arg start "exec $2" '{scripts: {$start}}' >package.json
  rm -f started
  setsid npm start &
  id=$(kathikon enqueue nap --args '{}' --queue "$1") && within 60 test -e started || return 1
  # Two pending signals would merge, so npm is briefly suspended.
  kill -STOP $! && kill -TERM -- -$! && sleep 0.02 && kill -CONT $! && wait $!
  job_is "$id" '.state == "completed"' || fail "one SIGTERM ended the grace period of $2"
}

with_npm() {
  cat >nap.mjs <<'JAVASCRIPT'
import {writeFileSync} from "node:fs";
import {setTimeout as sleep} from "node:timers/promises";
import {Worker} from "kathikon/worker";
await new Worker({queues: ["javascript"], graceMs: 600000}).handle("nap", () => sleep(5000, writeFileSync("started", ""))).run();
JAVASCRIPT
  cat >nap.py <<'PYTHON'
import pathlib, time, kathikon
kathikon.task("nap", queue="python")(lambda: pathlib.Path("started").touch() or time.sleep(5))
PYTHON
  cat >nap.rb <<'RUBY'
require "kathikon"
class Nap
  include Kathikon::Task
  task "nap", queue: "ruby"
  def perform = File.write("started", "") && sleep(5)
end
RUBY
  finishes_under_npm javascript 'node nap.mjs' && finishes_under_npm python 'python3 -m kathikon nap --grace 600' &&
    finishes_under_npm ruby "$root/client/ruby/exe/kathikon-ruby --grace 600 nap.rb" &&
    finishes_under_npm shell 'kathikon work --queue shell --grace 10m --exec "touch started; sleep 5"'
}

[ $# -gt 0 ] || set -- with_pm2 with_uvicorn with_npm
run_parts "$@"
