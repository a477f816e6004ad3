# spool.sh - Writes the golden spool. tests/releases/golden sources this file.
#
# Each producer writes while no node runs: a plain job, a job with all options, and two delayed jobs of an ordered group that expire.
# Each function takes the spool's directory. The packages add the trace 00-LANGUAGE, for which the programs imitate OpenTelemetry.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets $root, $scratch and $kathikon

spool_cli() {
  local id
  local -a enqueue=("$kathikon" --timeout 200ms enqueue --spool "$1" --queue spool.cli)
  id=$("${enqueue[@]}" plain) &&
    "${enqueue[@]}" options --args '{"to": "äda", "n": 1.50}' --priority 7 --max-attempts 3 --lease 1m --tag red --tag green --meta note \
      --unique cli --unique-until start --replace --at 2999-01-01T00:00:00Z --after "$id" --if-failed run --key cli \
      --group äda --group-limit 2 --group-rate 5/1m --expires-at 3000-01-01T00:00:00Z &&
    printf 'a\0\n\377' | "${enqueue[@]}" bytes --args-file - --in 1h &&
    "${enqueue[@]}" large --args "$(noise 450 1)" &&
    printf '{"worker":"line","args":%s}\n' '[1]' '"two"' | "${enqueue[@]}" --in 1h --group lines --group-ordered --expires-in 2h --jsonl -
}

spool_python() {
  PYTHONPATH=$root/client/python /usr/bin/python3 -B - "$1" <<'PYTHON'
import sys
from datetime import datetime, timezone
from kathikon import Client, NewJob, Options, Spool
from kathikon._handler import trace

trace.here = lambda: "00-python"
client = Client(spool=sys.argv[1], timeout=0.2)
own = Options(queue="spool.python")
plain = Spool(sys.argv[1]).enqueue(NewJob("plain", {}, own))
client.enqueue(NewJob("options", {"to": "äda", "n": 1.5}, own).with_options(
    priority=7, max_attempts=3, lease=60, tags=["red", "green"], meta={"note": 1}, unique="python", unique_until="start", replace=True,
    at=datetime(2999, 1, 1, tzinfo=timezone.utc), after=[plain], if_failed="run", key="python",
    group="äda", group_limit=2, group_rate=(5, 60), expires_at=datetime(3000, 1, 1, tzinfo=timezone.utc)))
client.enqueue_many(NewJob("line", {"n": n}, own).with_options(delay=3600, group="lines", group_ordered=True, expires_in=7200) for n in (1, 2))
PYTHON
}

spool_javascript() {
  (cd "$root" && node --input-type=module - "$1") <<'JAVASCRIPT'
import {Client, Spool} from "./client/javascript/lib/index.js";

globalThis[Symbol.for("opentelemetry.js.api.1")] = {
  context: {active() {}}, propagation: {inject: (_, carrier) => (carrier.traceparent = "00-javascript")}};
const client = new Client({spool: process.argv[2], timeoutMs: 200});
const queue = "spool.javascript";
const plain = await new Spool(process.argv[2]).enqueue("plain", {}, {queue});
await client.enqueue("options", {to: "äda", n: 1.5}, {
  queue, priority: 7, maxAttempts: 3, leaseMs: 60000, tags: ["red", "green"], meta: {note: 1}, unique: "javascript", uniqueUntil: "start",
  replace: true, at: "2999-01-01T00:00:00Z", after: [plain], ifFailed: "run", key: "javascript",
  group: "äda", groupLimit: 2, groupRate: {count: 5, periodMs: 60000}, expiresAt: "3000-01-01T00:00:00Z"});
await client.enqueueMany([1, 2].map((n) => (
  {worker: "line", args: {n}, queue, delayMs: 3600000, group: "lines", groupOrdered: true, expiresInMs: 7200000})));
JAVASCRIPT
}

spool_ruby() {
  ruby -I "$root/client/ruby/lib" - "$1" <<'RUBY'
require "kathikon"

Kathikon::Tracing.define_singleton_method(:context) { "00-ruby" }
client = Kathikon::Client.new(spool: ARGV[0], timeout: 0.2)
queue = "spool.ruby"
plain = Kathikon::Spool.new(ARGV[0]).enqueue("plain", {}, queue: queue)
client.enqueue("options", { to: "äda", n: 1.5 },
               queue: queue, priority: 7, max_attempts: 3, lease: 60, tags: %w[red green], meta: { note: 1 }, unique: "ruby",
               unique_until: "start", replace: true, at: Time.utc(2999), after: [plain], if_failed: "run", key: "ruby",
               group: "äda", group_limit: 2, group_rate: [5, 60], expires_at: Time.utc(3000))
client.enqueue_many([1, 2].map do |n|
  Kathikon::NewJob.new("line", { n: n }, queue: queue, delay: 3600, group: "lines", group_ordered: true, expires_in: 7200)
end)
RUBY
}

spool_go() (
  mkdir "$scratch/program" && cd "$scratch/program" || exit 1
  cat >main.go <<'GO'
package main

import (
	"context"
	"os"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	const queue = "spool.go"
	ctx := context.Background()
	client := must(kathikon.NewClient(kathikon.Config{Spool: os.Args[1], Timeout: 200 * time.Millisecond}))
	plain := must(must(kathikon.NewSpool(os.Args[1])).Enqueue(kathikon.NewJob{Task: "plain", Options: kathikon.Options{Queue: queue}}))
	must(client.Enqueue(ctx, kathikon.NewJob{Task: "options", Args: map[string]any{"to": "äda", "n": 1.5}, Options: kathikon.Options{
		Queue: queue, Priority: 7, MaxAttempts: 3, Lease: time.Minute, Tags: []string{"red", "green"}, Meta: map[string]int{"note": 1},
		Unique: "go", UniqueUntil: "start", Replace: true, At: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC), After: []string{plain},
		IfFailed: "run", Key: "go", Trace: "00-go", Group: "äda", GroupLimit: 2, GroupRate: kathikon.Rate{Count: 5, Period: time.Minute},
		ExpiresAt: time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC)}}))
	line := kathikon.Options{Queue: queue, Delay: time.Hour, Group: "lines", GroupOrdered: true, ExpiresIn: 2 * time.Hour}
	must(client.EnqueueMany(ctx, []kathikon.NewJob{{Task: "line", Args: 1, Options: line}, {Task: "line", Args: 2, Options: line}}))
}
GO
  export HOME=$scratch
  module=kathikon.example/kathikon.git/client/go
  go mod init spool && go mod edit -require="$module@v0.0.0" -replace="$module=$root/client/go" && go run main.go "$1"
)

spool_elixir() (
  cat >"$scratch/spool.exs" <<'ELIXIR'
defmodule :opentelemetry, do: def(get_tracer(_), do: nil)
defmodule :otel_propagator_text_map, do: def(inject(_, _), do: [{"traceparent", "00-elixir"}])

alias Kathikon.Job
queue = "spool.elixir"
{:ok, plain} = Kathikon.Spool.insert(Job.build("plain", %{}, queue: queue), System.fetch_env!("KATHIKON_SPOOL"))

{:ok, _} =
  Kathikon.insert("options", %{to: "äda", n: 1.5},
    queue: queue, priority: 7, max_attempts: 3, lease: 60, tags: ["red", "green"], meta: %{note: 1}, unique: "elixir",
    unique_until: :start, replace: true, schedule_at: ~U[2999-01-01 00:00:00Z], after: [plain], if_failed: :run, key: "elixir",
    group: "äda", group_limit: 2, group_rate: {5, 60}, expires_at: ~U[3000-01-01 00:00:00Z])

line = [queue: queue, schedule_in: 3600, group: "lines", group_ordered: true, expires_in: 7200]
{:ok, _} = Kathikon.insert_all(for n <- 1..2, do: Job.build("line", %{n: n}, line))
ELIXIR
  export HOME=$scratch MIX_HOME=$scratch/mix MIX_BUILD_PATH=$scratch/elixir KATHIKON_SPOOL=$1 KATHIKON_TIMEOUT=200ms
  cd "$root/client/elixir" && mix run "$scratch/spool.exs"
)

spool_write() {
  local producer
  mkdir "$1"
  for producer in cli python javascript ruby go elixir; do "spool_$producer" "$1" || return 1; done
}
