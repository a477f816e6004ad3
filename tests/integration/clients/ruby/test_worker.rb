# frozen_string_literal: true

require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"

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
  task(:Hang, "hang", time_limit: 0.1) { sleep }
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
  Minitest.after_run do
    done << true
    life.join
  end

  def client = Kathikon.client
  def job(**options) = Kathikon::NewJob.new("nobody", { n: 1 }, queue: "rest", **options)

  def until_it
    sleep 0.01 until yield # The test runner stops the test if this hangs.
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
    assert_raises(Kathikon::NotYet) { one.result(timeout: 0) }
    one.cancel
    2.times { client.delete(one.id) }
    assert_raises(Kathikon::NotFound) { client.get(one.id) }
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

  def test_a_batch_whose_block_raises_is_cancelled
    batch = nil
    assert_raises(KeyError) { client.batch(then: job) { |open| (batch = open).enqueue(job) && raise(KeyError) } }
    assert_equal ["failed", 1], batch.wait.values_at("state", "cancelled")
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

  def with_log
    Kathikon.logger = Logger.new(said = StringIO.new)
    yield said
  ensure
    Kathikon.logger = nil
  end

  def test_a_job_that_the_worker_has_forgotten_fails
    with_log do
      Kathikon::Worker.new(queues: ["ruby"]).start do |worker|
        often, rare = [LEASE, 3600].map { |lease| Tasks::Wait.set(lease: lease, max_attempts: 1).enqueue } # the first brings heartbeats
        [often, rare].each { |job| until_it { client.get(job.id)["progress"] } }
        held = worker.instance_variable_get(:@engine).instance_variable_get(:@held)
        attempt = held.delete(held.key(held.values.find { |each| each.id == rare.id }))
        assert_match(/the worker lost track of the job/, assert_raises(Kathikon::JobFailed) { rare.result }.message)
        often.cancel
        attempt.stop("lost")
      end
    end
  end

  def test_one_whose_handlers_all_hang_says_so_and_ends
    with_log do |said|
      worker = Kathikon::Worker.new(queues: ["hang"], concurrency: 1).start
      hang = Array.new(2) { Tasks::Hang.set(queue: "hang", max_attempts: 1).enqueue }
      hang.each { |job| assert_match(/time limit/, assert_raises(Kathikon::JobFailed) { job.result }.message) }
      until_it { said.string.include?("2 handlers are still running") }
      worker.stop
    end
  end

  def test_another_keeper_begins_when_one_was_killed
    with_log do |said|
      Kathikon::Worker.new(queues: ["ruby"]).start do
        assert_equal 2, Tasks::Add.enqueue(a: 1).result
        children = Dir["/proc/self/task/*/children"].flat_map { |file| File.read(file).split.map(&:to_i) }
        keeper = children.find { |child| Process.getsid(child) == child }
        Process.kill(:KILL, keeper)
        until_it { said.string.include?("restarting it") }
        assert_equal 2, Tasks::Add.enqueue(a: 1).result
      end
    end
  end

  def test_what_nobody_can_end_does_not_keep_the_program
    package = File.expand_path("../../../../client/ruby", __dir__)
    program = spawn(RbConfig.ruby, "-I#{package}/lib", "#{package}/exe/kathikon-ruby", "--grace", "0.1", "#{__dir__}/stuck.rb", err: File::NULL)
    stuck = client.enqueue("stuck", {}, queue: "stuck")
    until_it { client.get(stuck.id)["progress"] }
    Process.kill(:TERM, program)
    assert_predicate Process.wait2(program).last, :success?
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
end
