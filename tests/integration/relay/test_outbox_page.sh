#!/usr/bin/env bash
# Runs each recipe in docs/guides/outbox.md verbatim, in its own language, and checks the documented outcome.
# shellcheck disable=SC2119 # functions whose arguments may be missing
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$root" || exit 1

# block LANGUAGE N: the Nth block of the page in that language.
block() {
  (cd "$root" && awk -v open="\`\`\`$1" -v wanted="$2" '
    $0 == "```" { on = 0 }
    on
    $0 == open && ++count == wanted { on = found = 1 }
    END { exit !found }' docs/guides/outbox.md) || fail "the page has no block $2 of $1"
}
psql() {
  "$postgres_bin/psql" -qXAt -v ON_ERROR_STOP=1
}
rows() {
  [ "$(sql "SELECT count(*) FROM kathikon_outbox")" -eq "$1" ]
}

start_node node
postgres_make
postgres_start
postgres_database
sql 'CREATE TABLE orders (id serial PRIMARY KEY); CREATE TABLE accounts (id int PRIMARY KEY, balance int);
  INSERT INTO accounts VALUES (1, 0)' || fail 'CREATE TABLE'

# ---- An order and its job, in each language ----

block sql 1 | psql >/dev/null || fail 'the recipe for SQL'
rows 1 || fail 'SQL inserts no row'

{
  printf '%s\n' "require 'active_record'" "require 'json'" "ActiveRecord::Base.establish_connection(adapter: 'postgresql')" \
    'class Order < ActiveRecord::Base; end'
  block ruby 1
} >"$scratch/order.rb"
/usr/bin/ruby "$scratch/order.rb" || fail 'the recipe for ActiveRecord'
rows 2 || fail 'ActiveRecord inserts no row'

cat >"$scratch/order.py" <<'PYTHON'
import json
import os
import sys

import django
from django.conf import settings
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"],
                                          "HOST": os.environ["PGHOST"], "USER": os.environ["PGUSER"]}})
django.setup()
from django.db import connection, models, transaction


class Order(models.Model):
    id = models.AutoField(primary_key=True)

    class Meta:
        app_label, db_table = "shop", "orders"


exec(sys.stdin.read())
PYTHON
block python 1 | /usr/bin/python3 "$scratch/order.py" || fail 'the recipe for Django'
rows 3 || fail 'Django inserts no row'

mkdir "$scratch/order"
{
  printf '%s\n' 'package main' 'import ("context"; "database/sql"; "fmt"; _ "github.com/lib/pq")'
  block go 1
  printf '%s\n' 'func main() {' 'db, err := sql.Open("postgres", "sslmode=disable")' \
    'var tx *sql.Tx' 'var order int64' 'if err == nil { tx, err = db.Begin() }' \
    'if err == nil { err = tx.QueryRow("INSERT INTO orders DEFAULT VALUES RETURNING id").Scan(&order) }' \
    'if err == nil { err = enqueueShipment(context.Background(), tx, order) }' \
    'if err == nil { err = tx.Commit() }' 'if err != nil { panic(err) }' '}'
} >"$scratch/order/main.go"
# Debian's libraries are found without modules.
(cd "$scratch/order" && GO111MODULE=off GOPATH=/usr/share/gocode /usr/bin/go build -o "$scratch/place" . && "$scratch/place") ||
  fail 'the recipe for Go'
rows 4 || fail 'Go inserts no row'
block sql 2 | psql >/dev/null || fail 'the call with all that it takes'

DATABASE='' "$kathikon" relay --from '' --exit-when-idle 100ms 2>"$scratch/said" || fail "relay: $(cat "$scratch/said")"
expect_text "$scratch/said" 'new=5'
for id in $("$kathikon" --json jobs | jq -r '.jobs[].id'); do "$kathikon" --json show "$id" | jq -r '.args | fromjson | .order'; done |
  sort -n >"$scratch/jobs"
sql 'SELECT id FROM orders ORDER BY id' | diff - "$scratch/jobs" || fail 'orders and jobs differ'
passed 'an order and its job, in SQL, ActiveRecord, Django and Go'

# ---- Refused rows go back, and the alert tells of them ----

alert() {
  block sh 1 | PATH=$build:$PATH DATABASE='' bash >/dev/null
}
alert || fail 'an alert, and nothing is wrong'
sql "INSERT INTO kathikon_outbox (worker, options) VALUES ('order.ship', '{\"tag\": 1}')"
"$kathikon" relay --from '' --exit-when-idle 100ms 2>/dev/null
alert && fail 'no alert for a refused row'
# PostgreSQL stores this earlier row after the later one.
sql "INSERT INTO kathikon_refused SELECT seq - 1, gen_random_uuid(), worker, '1', queue, priority, run_at, options, created_at, refused_at, why
  FROM kathikon_refused"
block sql 3 | psql || fail 'the recipe for refused rows'
rows 2 || fail 'the refused rows are not back'
[ "$(sql 'SELECT args FROM kathikon_outbox ORDER BY seq LIMIT 1')" = 1 ] || fail 'the refused rows have changed their order'
sql "UPDATE kathikon_outbox SET created_at = now() - interval '2 minutes'"
alert && fail 'no alert for a row that waits'
"$kathikon" relay --from '' --exit-when-idle 100ms 2>/dev/null
alert || fail 'an alert when all is well again'
passed 'refused rows and alerts'

# ---- Work that counts once: each worker dies after its commit, and the job runs again ----

block sql 4 | psql || fail 'the table of what was done'
block sql 5 >"$scratch/book.sql"
"$kathikon" queues set book --backoff exponential --backoff-base 10ms --backoff-cap 10ms >/dev/null || fail 'queues set'
sql "SELECT kathikon_enqueue('book', queue => 'book') FROM generate_series(1, 5)" >/dev/null
"$kathikon" relay --from '' --exit-when-idle 100ms 2>/dev/null
cat >"$scratch/book" <<WORKER
'$postgres_bin/psql' -qXAt -v ON_ERROR_STOP=1 -v job="\$KATHIKON_JOB_ID" -f '$scratch/book.sql' || exit
[ "\$KATHIKON_ATTEMPT" -gt 1 ] || kill -KILL \$\$
WORKER
"$kathikon" work --queue book --exec "sh '$scratch/book'" --max-jobs 10 2>/dev/null || fail work
[ "$(sql 'SELECT balance FROM accounts')" -eq 50 ] || fail "5 jobs of 10 have booked $(sql 'SELECT balance FROM accounts')"
[ "$("$kathikon" --json jobs --queue book --state completed | jq ".jobs | length")" -eq 5 ] || fail 'not all are completed'
passed 'work counts once'

# ---- SQLite ----

cd "$scratch" || exit 1
block sql 6 | sqlite3 app.db || fail 'the table for SQLite'
sqlite3 app.db "INSERT INTO outbox (worker, args) VALUES ('lite', '{\"n\":1}'), ('lite', '[2]'), ('', '3')"
for _ in 1 2; do
  block sh 2 | PATH=$build:$PATH bash 2>"$scratch/said"
  expect_text "$scratch/said" 'worker'
done
[ "$(sqlite3 app.db 'SELECT args FROM outbox')" = 3 ] || fail "these are left: $(sqlite3 app.db 'SELECT * FROM outbox')"
[ "$("$kathikon" --json jobs --worker lite | jq '.jobs | length')" -eq 2 ] || fail 'jobs are missing'
passed 'SQLite'
postgres_stop
