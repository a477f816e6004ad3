# frozen_string_literal: true

require_relative "environment"
require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"
require "stringio"
require_relative "replace"

# Tasks of this test.
module Tasks
  def self.task(owner, name, **options, &handler)
    const_set(owner, Class.new).include(Kathikon::Task)
    const_get(owner).task(name, queue: "ruby", **options)
    const_get(owner).define_method(:perform, &handler)
  end

  task(:Add, "add") { |a:, b: 1| a + b }
  task(:Sum, "sum") { Kathikon.current.before.sum(&:result) }
  task(:Flaky, "flaky", backoff: [0]) { Kathikon.current.attempt == 1 ? raise("no luck") : "luck" }
  task(:Wait, "wait") do
    Kathikon.current.progress(40, "page 4 of 10")
    sleep 0.01 until Kathikon.current.stop_reason
    Kathikon.current.check
  end
  task(:Crawl, "crawl") do |depth:|
    sleep 0.01 until Kathikon.client.request("GET", "/v1/batches/#{Kathikon.current.batch}")["state"] == "closed"
    next 1 if depth.positive?
    Crawl.set(batch: Kathikon.current.batch).enqueue(depth: 1)
    Kathikon.client.enqueue_many([Crawl.set(batch: Kathikon.current.batch).job(depth: 2)])
    Kathikon.client.batch(outer: Kathikon.current.batch) { |inner| inner.enqueue(Add.job(a: 1)) } && 0
  end
  task(:Split, "split") { Kathikon.client.batch(then: Sum.job, outer: Kathikon.current.batch) { |inner| inner.enqueue(Add.job(a: 2)) } && 100 }
  task(:Nap, "nap") { Thread.current[:awake] ? 7 : raise(Kathikon::Snooze, 60) }
  task(:Clock, "clock") { Time.now }
  task(:Exit, "exit", backoff: ->(_) { exit }) { |how:| how == "thread" ? Thread.exit : exit }
  [false, true].each do |process|
    task("Checkpoint#{process}", "checkpoint.#{process}", process: process) do
      Kathikon.current.progress(1)
      sleep 0.01 until Kathikon.current.stopping?
      Kathikon.current.stop_reason || "early"
    end
  end
  [false, true].each do |process|
    task("Steps#{process}", "steps.#{process}", process: process, backoff: [0], group_ordered: true) do
      job = Kathikon.current
      first = job.step("first") { [job.attempt, job.group] }
      [first, job.step("second") { job.attempt == 1 ? raise("no luck") : job.attempt }]
    end
    task("Fenced#{process}", "fenced.#{process}", process: process) do
      job = Kathikon.current
      Kathikon.client.request("POST", "/v1/jobs/#{job.id}/complete", { token: job.token, result: "elsewhere" })
      job.save_checkpoint(1)
      raise "the handler was not stopped"
    end
  end
  DISCARDS, HOOK_MAY_END = Thread::Queue.new, Thread::Queue.new
  hook = ->(job, error) { (DISCARDS << [Kathikon.client.get(job.id)["state"], error.message]) && HOOK_MAY_END.pop }
  task(:Dies, "dies", process: true, max_attempts: 2, backoff: [0], on_discard: hook) { exit!(3) }
  task(:Unsaved, "unsaved", process: true, backoff: [0]) do
    Kathikon.step("charge") { Time.now }
  ensure
    exit!(3)
  end
  task(:Shielded, "shielded", process: true, lease: 2 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))) do
    Thread.handle_interrupt(Kathikon::Stopped => :never) do
      Kathikon.step("charge") do
        Kathikon.current.progress(1)
        sleep 0.01 until Thread.pending_interrupt?
      end
    end
  end
  task(:Alone, "alone", process: true) do |dies: false|
    Kathikon.current.progress(7, "alone")
    dies ? exit!(3) : [Process.pid, Kathikon.current.before(partial: true).to_a.size]
  end
end

# Producer and worker against a real node.
class WorkerTest < Minitest::Test
  LEASE = 2 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))

  there = Thread::Queue.new
  done = Thread::Queue.new
  life = Thread.new { Kathikon::Testing.node { |url| there << url and done.pop } }
  there.pop
  CLIENT_PORT = File.read(Dir["#{Dir.tmpdir}/kathikon-node-*-#{Process.pid}-*/log"].first)[/ event=ready .* port=(\d+)/, 1]
  Minitest.after_run do
    done << true
    life.join
  end

  def client = Kathikon.client
  def job(**options) = Kathikon::NewJob.new("nobody", { n: 1 }, queue: "rest", **options)

  def until_it
    sleep 0.01 until yield # The test runner stops the test if this hangs.
  end

  def test_a_job_waits_until_its_task_is_defined
    late = client.enqueue(Kathikon::NewJob.new("late", {}, queue: "late"))
    worker = Kathikon::Worker.new(queues: ["late"]).start
    until_it { client.request("GET", "/v1/jobs/#{late.id}/cause")["cause"] == "unknown_task" }
    assert_equal ["enqueued"], (client.get(late.id)["history"].map { |item| item["event"] })
    Tasks.task(:Late, "late") { "served" }
    assert_equal "served", late.result
  ensure
    worker&.stop
  end

  def test_a_job_that_is_sent_twice_is_made_once
    one = job(delay: 60)
    assert_equal %w[new exists], (Array.new(2) { client.enqueue(one).outcome })
    keyed = client.enqueue(job(key: "order-1"))
    assert_equal keyed.id, client.enqueue(job(key: "order-1")).id
    assert_raises(Kathikon::Conflict) { client.enqueue(job(key: "order-1", priority: 1)) }
  end

  def test_a_duplicate_is_the_job_that_has_the_text
    first, late = client.enqueue(job(unique: "report")), job(unique: "report")
    assert_equal [first.id, "duplicate"], client.enqueue(late).to_a[0, 3].values_at(0, 2)
    made = client.enqueue_many([*Array.new(1500) { job }, late].each)
    assert_equal [1500, { late.id => first.id }], [made.new, made.duplicates]
  end

  def test_concurrent_callers_get_their_own_outcomes
    holder = client.enqueue(job(unique: "contended"))
    outcomes = Array.new(60) do |number|
      Thread.new do
        one = [job, job(delay: 60), job(unique: "contended"), job(priority: -1)][number % 4]
        client.enqueue(one).then { |stored| [stored.id == one.id || stored.id, stored.state, stored.outcome] }
      rescue Kathikon::Invalid => e
        e.field
      end
    end
    assert_equal [[true, "available", "new"], [true, "scheduled", "new"], [holder.id, "", "duplicate"], "priority"] * 15, outcomes.map(&:value)
  end

  def test_the_error_has_what_the_test_node_logged_just_before_it_exited
    Dir.mktmpdir do |directory|
      File.write(log = "#{directory}/log", "")
      process = Object.new
      process.define_singleton_method(:alive?) { File.write(log, "unknown setting\n") && false }
      assert_match(/exited: unknown setting/, assert_raises(RuntimeError) { Kathikon::Testing.send(:port, process, log, 0) }.message)
    end
  end

  def test_a_worker_reaches_the_test_node_despite_isolation_and_an_access_token
    token, ENV["KATHIKON_TOKEN"] = ENV["KATHIKON_TOKEN"], "kth_#{"0" * 64}"
    Kathikon::Testing.isolate
    Kathikon::Testing.node(timeout: 600) do
      Kathikon::Worker.new(queues: ["ruby"]).start { assert_equal 2, Tasks::Add.enqueue(a: 1).result }
    end
  ensure
    Kathikon::Transport.isolated = false
    ENV["KATHIKON_TOKEN"] = token
  end

  def test_steps_resume_in_the_next_attempt_and_a_lost_lease_stops_them
    errors = []
    Kathikon::Worker.new(queues: ["ruby"], on_error: ->(error, _) { errors << (error.message[/no luck/] || error.message) }).start do
      [Tasks::Stepsfalse, Tasks::Stepstrue].each { |task| assert_equal [[1, "ada"], 2], task.set(group: "ada", expires_in: 3600).enqueue.result }
      [Tasks::Fencedfalse, Tasks::Fencedtrue].each { |task| assert_equal "elsewhere", task.enqueue.result }
    end
    assert_equal ["no luck"] * 2, errors
  end

  def test_group_options_reach_bulk_enqueues_schedules_and_callback_jobs
    grouped = job(group: "ada", group_limit: 2, group_rate: [100, 60], expires_in: 3600)
    client.enqueue_many([grouped])
    client.schedule("grouped", "0 6 * * *", grouped)
    batch = client.batch(then: grouped) { nil }.tap(&:wait)
    [client.get(grouped.id), client.request("GET", "/v1/schedules/grouped")["job"], client.get(batch.callback_id)].each do |record|
      assert_equal ["ada", 2, 100, 60_000], record.values_at("group", "group_limit", "group_rate_count", "group_rate_period_ms")
      assert record["expires_at_ms"] || record["expires_in_ms"]
    end
    assert_equal "group_limit", assert_raises(Kathikon::Invalid) { client.enqueue(job(group: "ada", group_limit: 70_000)) }.field
  end

  def test_a_refusal_names_the_key_and_of_many_the_job
    assert_equal "priority", assert_raises(Kathikon::Invalid) { client.enqueue(job(priority: -1)) }.field
    bad = job(priority: -1)
    assert_match bad.id, assert_raises(Kathikon::Invalid) { client.enqueue_many([job, bad]) }.message
  end

  def test_a_job_is_cancelled_tried_again_and_removed
    one = client.enqueue(job)
    one.cancel
    assert_match(/was cancelled/, assert_raises(Kathikon::JobFailed) { one.result }.message)
    client.retry(one.id)
    %i[result wait].each { |call| assert_raises(Kathikon::NotYet) { one.public_send(call, timeout: 0) } }
    one.cancel
    2.times { client.delete(one.id) }
    assert_raises(Kathikon::NotFound) { client.get(one.id) }
  end

  def test_many_waits_share_connections_and_do_not_starve
    sockets = -> { ObjectSpace.each_object(Socket).count { |socket| !socket.closed? } }
    endless, last, before = client.enqueue(job), client.enqueue(job), sockets.call
    waits = Array.new(200) { Thread.new { assert_raises(Kathikon::JobFailed) { endless.wait } } }
    until_it { waits.all?(&:stop?) && Kathikon::Waits::LONG_POLLS.all?(&:locked?) }
    late = Thread.new { assert_raises(Kathikon::JobFailed) { last.wait } }
    until_it { late.stop? }
    last.cancel
    late.join
    assert_operator sockets.call - before, :<, 80
    endless.cancel
    waits.each(&:join)
    assert Kathikon::Waits::LONG_POLLS.none?(&:locked?)
  end

  def test_a_fork_goes_on_with_its_parents_client
    gets_own_answers = -> { Array.new(30) { job }.all? { |one| client.enqueue(one).id == one.id } }
    client.enqueue(job)
    child = fork do
      good = gets_own_answers.call
    ensure
      exit!(good || false)
    end
    assert gets_own_answers.call
    assert_predicate Process.wait2(child).last, :success?
  end

  def test_schedules_and_other_routes
    client.schedule("daily", "0 6 * * *", job, zone: "Asia/Tokyo")
    assert_equal "Asia/Tokyo", client.request("GET", "/v1/schedules/daily")["zone"]
  end

  def test_a_batch_has_results_and_the_job_behind_it_sees_them
    Kathikon::Worker.new(queues: ["ruby"]).start do
      sum = Tasks::Sum.job
      batch = client.batch(then: sum) { |open| open.enqueue_many((1..3).map { |n| Tasks::Add.job(a: n) }) }
      assert_equal ["succeeded", 3], batch.wait.values_at("state", "completed")
      assert_equal [2, 3, 4], batch.results.map(&:result).sort
      last = Tasks::Sum.set(after: [Tasks::Add.enqueue(a: 1), Tasks::Add.enqueue(a: 5, b: 5)]).enqueue
      assert_equal 12, last.result
      client.delete(client.get(last.id)["id"])
    end
  end

  # Runs the block as the only member of a closed batch, and yields the batch and the attempt.
  def as_member(queue)
    batch = client.batch { |open| open.enqueue("idle", {}, queue: queue, lease: 3600) }
    attempt = Kathikon::Attempt.new(client.request("POST", "/v1/jobs/claim", { queues: [queue] })["jobs"].first, client)
    attempt.run { yield batch, attempt }
  end

  def member_count(batch) = client.request("GET", "/v1/batches/#{batch.id}")["members"]

  def test_a_members_bulk_enqueue_counts_resent_jobs_and_duplicates
    members, stored = [job(unique: "twin"), job(unique: "twin"), job(group_ordered: false)], []
    as_member("resends") do |batch|
      summaries = with_log { Array.new(2) { batch.enqueue_many(members) { |_, id| stored << id } } }
      duplicates = { members[1].id => members[0].id }
      assert_equal [[2, 0, duplicates], [0, 2, duplicates]], (summaries.map { |made| [made.new, made.exists, made.duplicates] })
      assert_equal [members.values_at(0, 2, 0, 2).map(&:id), 3], [stored, member_count(batch)]
    end
  end

  def test_a_members_bulk_enqueue_needs_its_lease_and_its_own_batch
    other = client.batch { |open| open.enqueue(job) }
    as_member("outsiders") do |batch, attempt|
      foreign, late = job(batch: other.id), job(batch: batch.id)
      assert_match(/job #{foreign.id} .*closed/, assert_raises(Kathikon::Conflict) { client.enqueue_many([foreign, job(batch: batch.id)]) }.message)
      client.request("POST", "/v1/jobs/#{attempt.id}/release", { token: attempt.token })
      assert_match(/job #{late.id} .*closed/, assert_raises(Kathikon::Conflict) { client.enqueue_many([late]) }.message)
      assert_equal [1, 2], [member_count(other), member_count(batch)]
    end
  end

  def test_a_batch_whose_block_raises_is_cancelled
    batch = nil
    assert_raises(KeyError) { client.batch(then: job) { |open| (batch = open).enqueue(job) && raise(KeyError) } }
    assert_equal ["failed", 1], batch.wait.values_at("state", "cancelled")
  end

  def test_a_batch_whose_block_is_left_early_raises
    [[nil, "failed"], %w[early open]].each do |key, state|
      batch = nil
      assert_raises(LocalJumpError) { client.batch(key: key) { |open| break batch = open } }
      assert_equal state, client.get_batch(batch.id)["state"]
    end
    assert_equal "succeeded", client.batch { next }.wait["state"]
  end

  def fill_payroll(interrupt: false)
    outcomes = []
    batch = client.batch(key: "payroll", then: job) do |open|
      outcomes << open.enqueue(job).outcome
      open.batch { |inner| outcomes << inner.enqueue(job).outcome }
      raise KeyError if interrupt
      outcomes << open.enqueue_many([job, job(key: "own")]).to_a.first(2)
    end
    [batch, outcomes]
  end

  def test_a_batch_with_a_key_is_filled_once
    assert_raises(KeyError) { fill_payroll(interrupt: true) }
    batch, outcomes = fill_payroll
    assert_equal ["exists", "exists", [2, 0]], outcomes
    assert_equal ["exists", "exists", [0, 2]], fill_payroll.last
    assert_equal ["closed", 4, batch.callback_id], client.request("GET", "/v1/batches/#{batch.id}").values_at("state", "members", "job_id")
    assert_equal [batch.id] * 2, (["batch:#{batch.id}:2", "own"].map { |key| client.get(Kathikon::NewJob.id_of(key))["batch"] })
    batch.cancel
    assert_match(/was cancelled/, assert_raises(Kathikon::Conflict) { fill_payroll }.message)
  end

  def test_a_batch_with_a_key_recognizes_a_member_by_its_original_id
    2.times do
      batch = client.batch(key: "chain") do |open|
        stored = open.enqueue(first = job)
        assert_equal [stored.id, "exists"], open.enqueue(first).to_a.values_at(0, 2)
        open.enqueue_many([second = job(after: first), job(after: [first.id, second])])
      end
      assert_equal 3, client.request("GET", "/v1/batches/#{batch.id}")["members"]
    end
  end

  def test_a_closed_batch_accepts_only_its_own_jobs
    batch = Array.new(2) { client.batch(key: "short") { |open| open.enqueue_many([job, job(unique: "repeated"), job(unique: "repeated")]) } }.last
    assert_equal 2, client.get_batch(batch.id)["members"]
    assert_raises(Kathikon::Conflict) { batch.enqueue(job) }
    assert_raises(Kathikon::Conflict) { batch.enqueue_many([job(unique: "another")]) }
  end

  def test_one_stop_ends_a_worker_that_was_started_twice
    worker, others = Kathikon::Worker.new(queues: ["unused"]), Kathikon::Engine.running
    2.times do
      2.times { worker.start }
      assert_equal 1, (Kathikon::Engine.running - others).size
      2.times { worker.stop }
      assert_empty Kathikon::Engine.running - others
    end
  end

  def test_a_duplicate_in_a_batch_waits_for_the_holder_or_is_an_error
    holder, member = client.enqueue(job(unique: "taken")), job(unique: "taken")
    stored = client.batch.enqueue(member)
    assert_equal ["duplicate", member.id, "scheduled"], [stored.outcome, stored.id, client.get(stored.id)["state"]]
    [->(open) { open.enqueue(job(unique: "taken")) }, ->(open) { open.enqueue_many([job(unique: "taken")]) }].each do |fill|
      assert_equal holder.id, assert_raises(Kathikon::Conflict) { client.batch(duplicates: "error", &fill) }.holder
    end
  end

  def test_a_member_adds_to_its_closed_batch_which_needs_only_some_members
    Kathikon::Worker.new(queues: ["ruby"], concurrency: 2000).start do # more slots than one claim may fill
      batch = client.batch(need: 4) do |open|
        open.enqueue(Tasks::Crawl.set(max_attempts: 1).job(depth: 0))
        open.enqueue(job).cancel
      end
      assert_equal ["succeeded", 5, 4], batch.wait.values_at("state", "members", "completed")
    end
  end

  def test_code_that_exits_affects_only_its_own_job
    logger = Kathikon.logger = Logger.new(said = StringIO.new)
    logger.define_singleton_method(:warn) { |text| super(text) && exit }
    Kathikon::Worker.new(queues: ["ruby"], on_error: ->(*) { exit }).start do
      { "thread" => /Thread.exit/, "process" => /SystemExit/ }.each do |how, reason|
        assert_match reason, assert_raises(Kathikon::JobFailed) { Tasks::Exit.set(max_attempts: 1).enqueue(how: how).result }.message
      end
      assert_equal ["luck", nil], [Tasks::Flaky.enqueue.result, (clock = Tasks::Clock.enqueue).wait]
      assert_raises(Kathikon::ResultDropped) { clock.result }
    end
    [/1 of 1 .* and was discarded/, /1 of 20 .* and may be retried/, /result was dropped: .*Time/].each { |text| assert_match text, said.string }
  ensure
    Kathikon.logger = nil
  end

  def test_all_workers_learn_of_a_shutdown_at_once
    jobs = [Tasks::Checkpointfalse, Tasks::Checkpointtrue].map do |task|
      Kathikon::Worker.new(queues: [task.task_name], grace: 3600).start
      task.set(queue: task.task_name).enqueue.tap { |job| until_it { client.get(job.id)["progress"] } }
    end
    Kathikon::Worker.stop_all
    assert_equal %w[early early], (jobs.map { |job| job.result(timeout: 0) })
  end

  def test_a_worker_whose_watchdog_cannot_start_exits_with_an_error
    Replace.during(RbConfig, :ruby, "/nonexistent/ruby") do
      assert_match(/cannot start the watchdog/, with_log { assert_raises(Kathikon::Error) { Kathikon::Worker.new.run }.message })
    end
  end

  def test_an_embedded_worker_resumes_once_its_watchdog_can_start
    with_log do |log|
      worker = Kathikon::Worker.new(queues: ["ruby"])
      Replace.during(RbConfig, :ruby, "/nonexistent/ruby") { worker.start && until_it { log.string.include?("cannot start the watchdog") } }
      assert_equal 2, Tasks::Add.enqueue(a: 1).result(timeout: 15 * LEASE)
    ensure
      worker.stop
    end
  end

  def test_a_trace_reaches_the_worker_through_the_cluster
    parent = "00-#{"1" * 32}-#{"2" * 16}-01 shop=1"
    seen = Thread::Queue.new
    Kathikon::Worker.new(queues: ["ruby"], around: ->(attempt, &work) { (seen << attempt.trace) && work.call }).start do
      Replace.during(Kathikon::Tracing, :context, parent) { [Tasks::Add.enqueue(a: 1), client.enqueue_many([Tasks::Add.job(a: 1)])] }
      assert_equal [parent, parent], [seen.pop, seen.pop]
    end
  end

  def test_the_relay_delivers_what_was_spooled_in_an_outage
    Dir.mktmpdir do |directory|
      offline = Kathikon::Client.new("http://127.0.0.1:1", timeout: 0.05, spool: directory)
      one, many = job(meta: { by: "ada" }, key: "spooled", delay: 60, group: "ada", expires_in: 3600), [job, job]
      assert_equal ["spooled", 2], [offline.enqueue(one).outcome, offline.enqueue_many(many).spooled]
      assert_raises(Kathikon::NotYet) { client.result(one.id, timeout: 0, spooled: true) }
      relay = spawn({ "KATHIKON_NODES" => "127.0.0.1:#{CLIENT_PORT}" }, "#{File.dirname(ENV.fetch("KATHIKOND"))}/kathikon", "relay",
                    "--spool", directory, err: File::NULL)
      until_it { Dir["#{directory}/*.jobs"].empty? }
      assert_equal %w[exists exists exists], ([one, *many].map { |spooled| client.enqueue(spooled).outcome })
    ensure
      Process.kill(:TERM, relay) && Process.wait(relay) if relay
    end
  end

  def test_handlers_fail_stop_and_run_alone
    Kathikon::Worker.new(queues: ["ruby"]).start do
      assert_equal "luck", Tasks::Flaky.enqueue.result
      waits = Tasks::Wait.set(lease: LEASE).enqueue # the worker hears of a cancel thrice in a lease
      until_it { client.get(waits.id)["progress"] == { "percent" => 40, "note" => "page 4 of 10" } }
      waits.cancel
      assert_match(/was cancelled/, assert_raises(Kathikon::JobFailed) { waits.result }.message)
      refute_equal Process.pid, Tasks::Alone.enqueue.result.first
      dies = Tasks::Alone.set(max_attempts: 1).enqueue(dies: true)
      assert_match(/its process ended: exit code 3/, assert_raises(Kathikon::JobFailed) { dies.result }.message)
    end
  end

  def test_a_process_reports_an_unsavable_step_before_it_dies_and_saves_a_shielded_step
    with_log do
      Kathikon::Worker.new(queues: ["ruby"]).start do
        assert_equal 1, assert_raises(Kathikon::JobFailed) { Tasks::Unsaved.enqueue.wait }.job["errors"].size
        shielded = Tasks::Shielded.enqueue
        until_it { client.get(shielded.id)["progress"] }
        shielded.cancel
        assert_raises(Kathikon::JobFailed) { shielded.wait }
        assert_equal({ "charge" => nil }, client.request("GET", "/v1/jobs/#{shielded.id}/checkpoint")["checkpoint"])
      end
    end
  end

  def test_a_final_failure_hook_that_hangs_costs_only_its_slot
    with_log do
      Kathikon::Worker.new(queues: ["dies"], concurrency: 2).start do
        Tasks::Dies.set(queue: "dies").enqueue
        assert_equal ["discarded", "its process ended: exit code 3"], Tasks::DISCARDS.pop
        assert_equal 2, Tasks::Add.set(queue: "dies").enqueue(a: 1).result
        Tasks::HOOK_MAY_END.close
      end
    end
    assert_empty Tasks::DISCARDS
  end

  def with_log
    Kathikon.logger = Logger.new(said = StringIO.new)
    yield said
  ensure
    Kathikon.logger = nil
  end

  def test_another_keeper_begins_when_one_was_killed
    with_log do |said|
      Kathikon::Worker.new(queues: ["ruby"]).start do |worker|
        assert_equal 2, Tasks::Add.enqueue(a: 1).result
        Process.kill(:KILL, %i[@engine @watchdog @process].reduce(worker, :instance_variable_get))
        until_it { said.string.include?("restarting it") }
        assert_equal 2, Tasks::Add.enqueue(a: 1).result
      end
    end
  end

  def test_the_command_warns_once_about_each_flag_that_loses_a_value
    flags = %w[--concurrency a=1 --conc b=2 --concurrency 3 --url a --url b --queue a --queue b --grace 1 --grace 1.0]
    output = IO.popen([RbConfig.ruby, "#{__dir__}/../exe/kathikon-ruby", *flags, "missing.rb"], err: %i[child out], &:read)
    assert_equal %w[--concurrency --url], output.scan(/(\S+) was given more than once/).flatten
  end

  def test_at_exit_ensure_blocks_run_and_a_stuck_handler_does_not_keep_the_program
    package = File.expand_path("..", __dir__)
    output, theirs = IO.pipe
    program = spawn(RbConfig.ruby, "-I#{package}/lib", "#{package}/exe/kathikon-ruby", "--grace", "0.1", "#{__dir__}/stuck.rb",
                    out: theirs, err: File::NULL)
    theirs.close
    stuck, locked = [{}, { locks: true }].map { |args| client.enqueue("stuck", args, queue: "stuck") }
    until_it { [stuck, locked].all? { |job| client.get(job.id)["progress"] } }
    Process.kill(:TERM, program)
    assert_predicate Process.wait2(program).last, :success?
    assert_equal "unlocked\n", output.read
    until_it { client.get(stuck.id)["history"].last["event"] == "released" } # its keeper says so if the cluster is slow
  end

  def test_nothing_leaves_a_program_whose_calls_are_recorded
    Kathikon::Testing.recorded do |jobs|
      Tasks::Add.enqueue(a: 1)
      client.batch(then: job) { |batch| batch.enqueue_many([Tasks::Add.job(a: 2)]) }
      assert_equal [{ "a" => 1 }, { "a" => 2 }], jobs.map(&:args)
      assert_equal %w[POST POST], jobs.calls.map(&:first)
      jobs.run
      assert_raises(RuntimeError) { client.get("1") }
    end
  end

  def test_a_recorded_batch_waits_for_a_snoozed_member
    Kathikon::Testing.recorded do |jobs|
      client.batch(then: Tasks::Sum.job) { |outer| outer.batch(then: Tasks::Sum.job) { |inner| inner.enqueue(Tasks::Nap.job) } }
      assert_equal [[], "scheduled"], [jobs.run_callbacks, jobs.first.state]
      Thread.current[:awake] = true
      assert_equal [7, 7], jobs.run_callbacks.map(&:result)
    end
  end

  def test_a_recorded_batch_includes_the_batches_that_its_members_open
    Kathikon::Testing.recorded do |jobs|
      client.batch(then: Tasks::Sum.job) { |outer| outer.enqueue(Tasks::Split.job) }
      assert_equal [3, 103], jobs.run_callbacks.map(&:result)
    end
  end

  def test_a_recorded_batch_fails_if_a_nested_batch_fails
    Kathikon::Testing.recorded do |jobs|
      client.batch(then: Tasks::Sum.job, when: "failed") { |outer| outer.batch { |inner| inner.enqueue(Tasks::Flaky.job) } }
      assert_equal 1, jobs.run_callbacks.size
    end
  end

  def test_the_recorder_keeps_options_and_runs_callback_jobs
    Kathikon::Testing.recorded do |jobs|
      batch = client.batch(then: Tasks::Sum.job, key: "sums") { |open| open.enqueue_many([1, 2].map { |a| Tasks::Add.set(delay: 60).job(a: a) }) }
      client.batch(then: Tasks::Sum.job) { |open| open.enqueue(Tasks::Flaky.job) }
      assert_equal [60, 2], [jobs.first.options[:delay], jobs.callbacks.size]
      assert_equal [[batch.callback_id, 5]], (jobs.run_callbacks.map { |job| [job.id, job.result] })
      assert_equal %w[completed completed discarded], jobs.map(&:state)
      Tasks::Sum.set(after: jobs.first.id).enqueue
      assert_equal 2, jobs.last.perform
    end
  end
end
