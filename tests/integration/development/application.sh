# Creates an application with the files of the development guides, enters its directory, and starts its node.
# shellcheck shell=bash source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../clients/parts.sh"

mkdir -p "$scratch/app/node_modules" && cd "$scratch/app" || exit 1
cp -r "$root/client/javascript" node_modules/kathikon
cp -r "$root/client/python" "$scratch"
blocks "$root/docs/guides/development.md" .
blocks "$root/docs/guides/typed-tasks.md" .
start_node node
# The session outlasts the test, so that its expiry cannot rescue a stranded job.
export PYTHONPATH=$scratch/python KATHIKON_SESSION_TTL_MS=3600000

# job_is ID CONDITION: succeeds if the job's record satisfies the jq condition.
job_is() {
  "$kathikon" show "$1" --json | jq -e "$2" >/dev/null
}

# write_workers QUEUE VERSION: writes a worker in each language. Version 1 never finishes its job, and any other version returns its number.
write_workers() {
  cat >tasks.py <<PYTHON
import time
from kathikon import current, task

@task("version", queue="$1")
def version():
    current().progress(1)
    while $2 == 1:
        time.sleep(0.1)
    return $2
PYTHON
  cat >worker.mjs <<JAVASCRIPT
import {Worker} from "kathikon/worker";

await new Worker({queues: ["$1"], graceMs: ${GRACE_MS:-1000}}).handle("version", (args, job) => {
  job.progress(1);
  return $2 === 1 ? new Promise(() => {}) : $2;
}).run();
JAVASCRIPT
}

# start_job QUEUE: prints the id of a new job, once its handler is running.
start_job() {
  local id
  id=$("$kathikon" enqueue version --args '{}' --queue "$1" --lease 1h) && within 60 job_is "$id" .progress && echo "$id"
}

# survives_edit TOOL FILE: runs the guide's command for TOOL, and edits FILE during a job. The new code must complete that job
# in its first attempt.
survives_edit() {
  local command id
  command=$(sed -n "s/^| $1 | .\(.*\). |$/\1/p" "$root/docs/guides/development.md")
  mkdir -p "$1/edited" && cd "$1/edited" && write_workers "$1" 22 && cd .. && write_workers "$1" 1 || return 1
  bash -c "exec $command" &
  id=$(start_job "$1") && cp "edited/$2" . || return 1
  within 60 job_is "$id" '.result == "22"' && "$kathikon" show "$id" && job_is "$id" '.attempts == 1 and .errors == []'
}
