# frozen_string_literal: true

# A program for the API that release 0.4.0 added. It uses only the documented API, and must pass with every later package and node.
require "json"
require "minitest"
require "tmpdir"
require "kathikon/testing"
require "kathikon/worker"
require_relative "tasks"

class ProgramTest < Minitest::Test
  def client = Kathikon.client
  def idle(**options) = Echo.set(queue: "idle", **options) # no worker serves this queue
  def echoes(*numbers) = numbers.map { |n| Echo.job(n: n) }
  def start_worker = Kathikon::Worker.new(queues: ["work"], prefetch: 16, grace: 600).start

  def callback_result(batch)
    batch.wait
    client.result(batch.callback_id)
  end

  def teardown = Kathikon::Worker.stop_all

  def test_options
    job = client.enqueue(idle.job(n: 1), group: "shop-7", group_limit: 2, group_rate: [100, 60], expires_at: Time.utc(2999))
    wanted = { "group" => "shop-7", "group_limit" => 2, "group_rate_count" => 100, "group_rate_period_ms" => 60_000,
               "expires_at_ms" => Time.utc(2999).to_i * 1000 }
    assert_equal wanted, client.get(job.id).slice(*wanted.keys)
    assert_raises(ArgumentError) { idle(tenant: "shop-7").enqueue(n: 1) }
  end

  def test_expiry
    stored = client.get(idle(expires_in: 3600).enqueue(n: 1).id)
    assert_equal 3_600_000, stored["expires_at_ms"] - stored["inserted_at_ms"]
    job = idle(expires_in: 0.01).enqueue(n: 1)
    assert_raises(Kathikon::JobFailed) { job.result }
    assert_equal "cancelled", client.get(job.id)["state"]
  end

  def test_ordered_group
    start_worker
    jobs = [1, 2, 3].map { |n| Post.set(group: "account-7").job(n: n) }
    client.enqueue_many(jobs)
    assert_equal ["account-7", [1, 1, 2, 3]], [client.result(jobs[2].id), POSTED]
  end

  def test_steps
    start_worker
    job = Checkout.enqueue
    assert_equal [7, 1], [job.result, CHARGED.count(job.id)]
  end

  def test_another_worker_resumes_from_the_checkpoint
    start_worker
    job = Export.enqueue
    refute STARTED.pop
    Kathikon::Worker.stop_all
    start_worker
    assert_equal [{ "row" => 500 }, 1], job.result
  end

  def test_backlog_with_prefetch
    start_worker
    assert_equal 4950, callback_result(client.batch(then: Total.job) { |batch| batch.enqueue_many(echoes(*0..99)) })
  end

  # A retry may run with a later package, which must derive the same ids.
  def test_batch_with_a_key
    start_worker
    assert_raises(IOError) do
      client.batch(then: Total.job, key: "payroll") do |batch|
        batch.enqueue(Echo.job(n: 1))
        raise IOError
      end
    end
    [%w[exists new], %w[exists exists]].each do |outcomes|
      jobs = nil
      batch = client.batch(then: Total.job, key: "payroll") { |open| jobs = echoes(1, 2).map { |job| open.enqueue(job) } }
      assert_equal outcomes, jobs.map(&:outcome)
      assert_equal %w[60f91a7424588e60a572f40dd7df0a12 0a733fae119784118bb1dae024565a3c 7b7bd45fc55a804993c23065922cd497],
                   [batch.id, jobs[1].id, batch.callback_id]
      assert_equal 3, callback_result(batch)
    end
  end

  def test_nested_batches
    start_worker
    batch = client.batch do |outer|
      outer.batch { |inner| inner.enqueue_many(echoes(1, 2)) }
      client.batch(outer: outer.id) { |inner| inner.enqueue_many(echoes(-1)) }
    end
    assert_equal ["failed", 2, 1], batch.wait.values_at("state", "members", "completed")
  end

  def test_nested_batches_with_callback_jobs
    start_worker
    2.times do
      batch = client.batch(then: Total.job, key: "regions") do |outer|
        outer.batch(then: Total.job) { |inner| inner.enqueue_many(echoes(1, 2)) }
        outer.enqueue(Split.job)
      end
      assert_equal 133, callback_result(batch)
    end
  end

  def test_batch_that_needs_one_member
    start_worker
    assert_equal ["succeeded", 1], client.batch(need: 1) { |batch| batch.enqueue_many(echoes(1, -1)) }.wait.values_at("state", "discarded")
  end

  def test_member_adds_jobs
    start_worker
    assert_equal 3, client.batch { |batch| batch.enqueue(Crawl.job(depth: 1)) }.wait["completed"]
  end

  def test_duplicate_in_a_batch
    unique = idle(unique: "report")
    unique.enqueue(n: 1)
    assert_equal 0, client.batch { |batch| batch.enqueue(unique.job(n: 2)) }.wait["members"]
    assert_raises(Kathikon::Conflict) { client.batch(duplicates: "error") { |batch| batch.enqueue(unique.job(n: 3)) } }
  end

  def test_result_that_cannot_be_stored
    start_worker
    [false, true].each { |large| assert_nil Unstorable.enqueue(large: large).result }
  end

  def test_error_includes_its_cause
    start_worker
    job = Wrapped.enqueue
    assert_raises(Kathikon::JobFailed) { job.result }
    assert_match "the bank is down", client.get(job.id)["errors"][0]["reason"]
  end

  def test_spool
    Dir.mktmpdir do |directory|
      offline = Kathikon::Client.new(ENV.fetch("CLOSED_URL"), timeout: 0.1, spool: directory)
      jobs = echoes(1, 2, 3)
      assert_equal ["spooled", 1], [offline.enqueue(jobs[0]).outcome, offline.enqueue_many([jobs[1]]).spooled]
      Kathikon::Spool.new(directory).enqueue(jobs[2])
      assert_equal(jobs.map(&:id).sort, Dir["#{directory}/*.jobs"].map { |file| JSON.parse(File.read(file))["id"] }.sort)
    end
  end

  def test_recorded
    Kathikon::Testing.recorded do |jobs|
      client.batch(then: Total.job) { |batch| batch.enqueue_many(echoes(2, 3)) }
      assert_equal [["total"], [5]], [jobs.callbacks.map(&:worker), jobs.run_callbacks.map(&:result)]
      assert_equal ["completed", 2], [jobs.first.state, jobs.first.result]
    end
  end
end

Kathikon.logger.level = :fatal
Kathikon::Testing.node(timeout: 600) { exit(false) unless Minitest.run }

# Isolation cannot be undone, so it comes last.
ENV["KATHIKON_URL"] = ENV.fetch("CLOSED_URL")
Kathikon::Testing.isolate
begin
  Kathikon::Client.new(timeout: 0.1).enqueue(Echo.job(n: 1))
  abort "an isolated client has enqueued a job"
rescue Kathikon::Invalid
  puts "isolated"
end
