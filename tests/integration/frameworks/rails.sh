#!/usr/bin/env bash
# Generates an application with the `rails` command on the PATH, applies the steps of the Rails guide, and runs the application in
# production mode. Its access token names only its own queues. The directory `rails` holds what the guide leaves to the reader.
# Arguments select parts. The default list has the parts for Solid Queue, Sentry and job-iteration only if those gems are installed.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../clients/parts.sh"
here=$root/tests/integration/frameworks guide=$root/docs/guides/rails.md
export HOME=$scratch/home RAILS_ENV=production SECRET_KEY_BASE=secret PARALLEL_WORKERS=1
speed_up_runtimes

has_gem() {
  ruby -e 'gem ARGV.first' "$1" 2>/dev/null && return 0
  echo "SKIPPED: the gem $1 is not tested, because it is not installed"
  return 1
}

# quoted REGEX: prints the first group of the first match in the Rails pages. In REGEX, an apostrophe stands for a backtick.
quoted() {
  [[ $(cat "$guide" "$root/docs/reference/rails.md" | tr '`\n' "' " | tr -s ' ') =~ $1 ]] && echo "${BASH_REMATCH[1]}" && return 0
  echo "the Rails pages lack $1" >&2
  return 1
}

# insert FILE PATTERN LINE: adds a line after the first line that matches.
insert() { [ -n "$3" ] && grep -q "$2" "$1" && sed -i "0,/$2/{/$2/a $3"$'\n}' "$1"; }

# delete_lines [PATTERN]: deletes the lines that the guide names as "`LINE` from `FILE`", or only those that match.
delete_lines() {
  local line file
  while IFS='`' read -r _ line _ file _; do
    grep -qF "$line" "$file" || continue
    grep -vF "$line" "$file" >"$scratch/edited" && cp "$scratch/edited" "$file" || return 1
  done < <(tr -s '\n ' ' ' <"$guide" | grep -oE $'`[^`]+` from `(Gemfile|config/[^`]+)`' | grep -e "${1:-.}")
}

# Generates the application without a registry, so the Gemfile keeps only the gems that are installed.
generate() {
  rails new shop --api --quiet --skip-{bundle,git,bootsnap,action-cable,action-text,spring,listen,javascript} && cd shop || return 1
  ruby - <<'RUBY' || return 1
installed = ->(name) { Gem::Specification.find_all_by_name(name).any? }
lines = File.readlines("Gemfile").grep_v(/^source /).select { |line| (name = line[/^ *gem ["']([\w-]+)/, 1]).nil? || installed.call(name) }
missing = installed.call("rails") ? [] : %w[railties activerecord activejob activestorage actionmailer actionmailbox]
missing << "webrick" unless installed.call("puma")
missing += %w[net-smtp net-imap net-pop] # mail 2.7 does not declare them
File.write("Gemfile", [*lines, *missing.map { |name| "gem #{name.inspect}\n" }].join)
RUBY
  grep -q 'load_defaults [67]' config/application.rb || bin/rails generate solid_queue:install || return 1 # `rails new` skips this with the bundle.
  sed -i 's|# database: path/to/persistent/|database: |' config/database.yml # Rails 7.2 leaves the path to the reader.
  bin/rails generate model Order email:string total:decimal paid:boolean && bin/rails generate model Purchase name:string &&
    cp -r "$here/rails/." . && cp "$root"/tests/integration/clients/ruby/shop/app/{models/bank,mailers/order_mailer}.rb app/models &&
    insert config/routes.rb routes.draw 'post "orders" => "orders#create"' &&
    insert config/environments/production.rb application.configure 'config.action_mailer.delivery_method = :test' &&
    bin/rails db:create db:migrate && RAILS_ENV=development bin/rails db:migrate
}

# Applies the steps that a new and an existing application share.
switch_to_kathikon() {
  echo 'gem "kathikon"' >>Gemfile &&
    insert config/application.rb load_defaults "$(quoted "Set '([^']+)' in 'config/application.rb'")" && delete_lines queue_adapter &&
    mkdir page && blocks "$guide" page && cp page/{charge,revenue,reminder}_job.rb app/jobs || return 1
  ! grep -q 'load_defaults 8.[01]' config/application.rb ||
    insert app/jobs/purchase_job.rb '^class ' "$(quoted "In 8.0 and 8.1, set '([^']+)' in the job class")"
}

# copy_application NAME [PERMISSION...]: enters a copy of the generated application, and starts a node for it.
copy_application() {
  cp -r "$scratch/shop" "$scratch/$1-shop" && cd "$scratch/$1-shop" && start_node "$1" &&
    "$kathikon" user set anonymous cluster &&
    "$kathikon" user set shop enqueue,claim,inspect:{default,payments} "${@:2}" --token-to token && export KATHIKON_TOKEN_FILE=$PWD/token
}

new_application() { copy_application "$@" && switch_to_kathikon && delete_lines; }
start_worker() { $worker_command >worker.log 2>&1 & }
run() { RAILS_LOG_LEVEL=fatal unless_hung bin/rails runner "$@"; }
prints() { [ "$(run "puts $2")" = "$1" ]; }
job_count() { env -u KATHIKON_TOKEN_FILE "$kathikon" --json search "$@" | jq '.jobs | length'; }
has_jobs() { [ "$(job_count --state "$2")" = "$1" ]; }
has_completed() { [[ $(job_count --state completed "$@") -gt 0 ]]; }

deployment() {
  new_application deployment || return 1
  SOLID_QUEUE_IN_PUMA=true "$here/scenario.py" --start 'bin/rails server -b 127.0.0.1' --start "$worker_command" \
    --rows "RAILS_LOG_LEVEL=fatal bin/rails runner 'puts Purchase.pluck(:name)'"
}

examples() {
  local name
  new_application examples && start_worker || return 1
  for name in batch charge; do
    run "page/$name.rb" | diff - <(sed -n "/^\`\`\`ruby $name.rb/,\$p" "$guide" | sed '1,/^```text output/d; /^```/,$d') || fail "$(cat worker.log)"
  done
  ! grep WARN worker.log
}

environments() {
  local name
  new_application environments && cp config/environments/{production,staging}.rb || return 1
  for name in development staging production test; do
    RAILS_ENV=$name DATABASE_URL=sqlite3::memory: run 'puts ApplicationJob.queue_adapter_name'
  done | diff - <(printf '%s\n' kathikon kathikon kathikon test)
}

test_command() {
  new_application test_command && unset RAILS_ENV &&
    insert test/test_helper.rb test_help "$(quoted "'(require \"kathikon/testing\")'"); $(quoted "call '([^']+)' in 'test_helper.rb'")" &&
    unless_hung bin/rails test | tee output && expect_text output '3 runs' && [ "$(job_count)" = 0 ]
}

# An existing application has a delayed job in Solid Queue, and a recurring command, when it switches its adapter.
solid_queue() {
  local permission unfinished supervisor
  permission=$(quoted "'([a-z,]+:solid_queue_recurring)'") && unfinished=$(quoted "'(SolidQueue::Job[^']+)' is 0") &&
    copy_application solid_queue "$permission" || return 1
  echo 'class NoteJob < ApplicationJob; def perform(text) = File.open("notes", "a") { _1.puts(text) }; end' >app/jobs/note_job.rb
  echo 'production: {tick: {command: "1 + 1", schedule: every second}}' >config/recurring.yml
  run 'NoteJob.set(wait: 1).perform_later("old")' && switch_to_kathikon &&
    run 'NoteJob.perform_later("new")' && start_worker && within 60 contains notes new && prints 1 "$unfinished" || return 1
  bin/jobs >jobs.log 2>&1 &
  supervisor=$!
  { within 60 has_completed --queue solid_queue_recurring && within 60 prints 0 "$unfinished"; } || fail "$(cat worker.log jobs.log)"
  kill "$supervisor" && wait "$supervisor" && diff notes <(printf '%s\n' new old)
}

sentry() {
  new_application sentry && echo 'gem "sentry-rails"' >>Gemfile && cp "$here/rails_gems/sentry.rb" config/initializers &&
    cp "$here/rails_gems/failing_job.rb" app/jobs || return 1
  insert config/initializers/sentry.rb Sentry.init "$(quoted "'(config.rails.register_error_subscriber[^']+)'")" &&
    insert config/initializers/sentry.rb Sentry.init "$(quoted "'(config.excluded_exceptions[^']+)'")" &&
    run '%w[snooze retry discard error limit].each { |kind| FailingJob.perform_later(kind) }' && start_worker || return 1
  within 60 has_jobs 4 discarded && within 60 has_jobs 1 scheduled && kill $! && wait $! &&
    sort reported | diff - <(printf '%s\n' IOError Kathikon::Error)
}

job_iteration() {
  new_application job_iteration && echo 'gem "job-iteration"' >>Gemfile && cp "$here/rails_gems/pages_job.rb" app/jobs &&
    run PagesJob.perform_later && start_worker && within 60 test -s pages && kill $! && wait $! && diff pages <(seq 1) &&
    start_worker && within 60 has_completed && diff pages <(seq 3)
}

worker_command=$(quoted "Start a worker with '([^']+)'") || fail 'the guide has no worker command'
# Debian names Bundler's program after the Ruby version. The gem is installed only for this check.
mkdir "$HOME" "$scratch/bin" && ln -s "$(ruby -e 'puts Gem.bin_path("bundler", "bundle")')" "$scratch/bin/bundle"
GEM_PATH=$(ruby -e 'puts Gem.path.join(":")')
export GEM_PATH GEM_HOME=$scratch/gems PATH=$scratch/gems/bin:$PATH:$scratch/bin

if [ $# -eq 0 ]; then
  set -- deployment examples environments test_command
  has_gem solid_queue && set -- "$@" solid_queue
  has_gem sentry-rails && set -- "$@" sentry
  has_gem job-iteration && set -- "$@" job_iteration
fi
rails --version || fail 'Rails is not installed'
quietly gem build -C "$root/client/ruby" -o "$scratch/kathikon.gem" kathikon.gemspec
cd "$scratch" && quietly gem install --norc --local --no-document kathikon.gem
run_parts generate "$@"
