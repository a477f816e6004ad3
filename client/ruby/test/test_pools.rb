# frozen_string_literal: true

require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"
require "stringio"
require_relative "replace"

# Tests how a worker divides its queues into pools, and how jobs stay with their task's client. No request is sent.
class PoolsTest < Minitest::Test
  MAIN, BILLING = [1, 2].map { |port| Kathikon::Client.new("http://127.0.0.1:#{port}") }

  # Each test registers this class under the task names that it needs.
  class Declined
    include Kathikon::Task

    def perform = raise("declined")
  end

  def run = Replace.during(Kathikon::Task, :names, {}) { Replace.during(Kathikon, :logger, Logger.new(@log = StringIO.new)) { super() } }
  def setup = MAIN.transport.settings.cluster.named_by_task = false
  def define(queue, **options) = Declined.tap { Declined.task("task#{Kathikon::Task.names.size}", queue: queue, **options) }

  def pools(**options)
    plans = Kathikon::Worker.new(client: MAIN, **options).plans
    plans.map { |plan| [{ MAIN => :main, BILLING => :billing }[plan.client], plan.concurrency, *plan.queues] }
  end

  def test_named_queues_get_their_own_pools_and_the_others_share_one
    [:mail, "a", "b"].each { |queue| define(queue) }
    assert_equal [[:main, 10, :mail], [:main, 4, "a", "b"], [:main, 2, "video"]], pools(concurrency: { "mail" => 10, video: 2 })
    assert_equal [[:main, 1, "a=5"], [:main, 4, "b=1"]], pools(queues: %w[a=5 b=1], concurrency: { a: 1 })
  end

  def test_equal_weights_give_the_weight_one_to_each_queue_without_a_weight
    %w[a b].each { |queue| define(queue) }
    claimed = [{}, { equal_weights: false }, { queues: %w[a b] }, { queues: %w[a=5 b], equal_weights: true }].map do |options|
      worker = Kathikon::Worker.new(client: MAIN, **options)
      Kathikon::Pool.new(Struct.new(:worker).new(worker), worker.plans.first, 0, nil).claimer.queues.with_weights
    end
    assert_equal [%w[a=1 b=1], %w[a b], %w[a b], %w[a=5 b=1]], claimed
  end

  def test_a_queue_is_served_on_the_clusters_whose_tasks_use_it
    define("pay", client: BILLING)
    assert_equal [[:billing, 7, "pay"]], pools(concurrency: 7)
    assert_equal [[:billing, 4, "pay"], [:main, 4, "other"]], pools(queues: %w[pay other])
    define("pay")
    define("pay", client: MAIN)
    assert_equal [[:billing, 2, "pay"], [:main, 2, "pay"]], pools(concurrency: { pay: 2 })
  end

  def test_a_queue_without_a_task_keeps_its_position_on_a_tasks_cluster_unless_it_is_forbidden
    define("pay", client: BILLING)
    worker = Kathikon::Worker.new(client: MAIN, queues: %w[urgent=5 private pay])
    plan = worker.plans.find { |one| one.client == BILLING }
    queues = Kathikon::ClaimQueues.new(plan.queues, plan.optional_queues, order: worker.queues)
    queues.skip_forbidden("private")
    assert_equal %w[urgent=5 pay], queues.to_a
    assert_equal 64, pools(concurrency: (1..63).to_h { |number| ["q#{number}", 1] }, queues: ["pay", *(1..63).map { |number| "q#{number}" }]).size
  end

  def test_a_limited_queue_of_two_clients_with_one_cluster_and_user_goes_to_the_one_with_more_addresses
    twin, other_user = [nil, "kth_other"].map { |token| Kathikon::Client.new("http://127.0.0.1:1,http://127.0.0.1:3", token: token) }
    { nil => %w[a b], twin => %w[a], other_user => %w[a c] }.each { |client, queues| queues.each { |queue| define(queue, client: client) } }
    assert_equal [[nil, 2, "a"], [nil, 2, "a"], [:main, 4, "b"], [nil, 4, "c"]], pools(concurrency: { a: 2 })
  end

  def test_a_listed_queue_is_not_taken_from_a_cluster_that_the_worker_only_enqueues_to
    define("pay", client: BILLING)
    assert_equal [[:main, 4, "reports"]], pools(queues: %w[reports])
    assert_includes @log.string, 'not serving the queue "reports" at 127.0.0.1:2'
  end

  def test_a_limit_for_a_queue_that_is_not_listed_gets_a_warning
    assert_equal [[:main, 4, "a"]], pools(queues: ["a"], concurrency: { unlisted: 1 })
    assert_includes @log.string, 'concurrency names the queue "unlisted", but the worker serves only a'
  end

  def test_invalid_options_are_rejected
    { { a: 0 } => /queue a must be at least 1/, { "" => 1 } => /not a valid/, "4" => /at least 1/ }.each do |value, text|
      assert_match text, assert_raises(ArgumentError) { pools(queues: ["a"], concurrency: value) }.message
    end
    assert_match(/65 pools/, assert_raises(ArgumentError) { pools(concurrency: (1..65).to_h { |number| ["q#{number}", 1] }) }.message)
    [{ client: "http://127.0.0.1:2" }, { on_discard: :log }].each { |options| assert_raises(ArgumentError) { define("a", **options) } }
  end

  def test_another_cluster_rejects_a_tasks_job
    job = define("pay", client: BILLING).set(delay: 1).job
    calls = [proc { enqueue(job, priority: 1) }, proc { enqueue_many([job]) }, proc { batch.enqueue(job) }, proc { batch(then: job) },
             proc { schedule("a", "0 6 * * *", job) }, proc { declare("a.", schedules: { b: { cron: "0 6 * * *", job: job } }) }]
    Kathikon::Testing.recorded do |jobs|
      calls.each { |call| assert_equal "client", assert_raises(Kathikon::Invalid) { MAIN.instance_exec(&call) }.field }
      assert_empty jobs
      calls.each { |call| Kathikon::Client.new("http://127.0.0.1:2").instance_exec(&call) }
      assert_same BILLING, Declined.set(delay: 1).enqueue.client
    end
  end

  def test_a_tasks_client_uses_the_test_node_unless_it_names_another_one
    clients = [1, 2, 3].map { |port| Kathikon::Client.new("http://127.0.0.1:#{port}") }
    ports = -> { clients.map { |client| client.transport.settings.nodes.first.port } }
    Kathikon::Testing.send(:redirect, "http://127.0.0.1:3") do
      clients.drop(1).each { |client| define("pay", client: client) }
      Kathikon::Testing.send(:redirect, "http://127.0.0.1:4") { assert_equal [1, 4, 3], ports.call }
    end
    assert_equal [1, 2, 3], ports.call
    Replace.during(Kathikon::Transport, :isolated, true) do
      assert_raises(Kathikon::Invalid) { clients[1].transport.send(:check_isolation, "POST", "/v1/jobs") }
    end
  end

  def test_a_lease_is_sent_only_to_its_own_cluster
    define("pay", client: BILLING)
    other_address = Kathikon::Client.new("http://localhost:1")
    Kathikon::Attempt.new({ "id" => "1", "token" => "2", "batch" => "3" }, MAIN).run do
      sent = [MAIN, other_address, BILLING].map { |client| Kathikon.lease_header(client).merge(Kathikon.membership("3", client)).size }
      assert_equal [3, 3, 0], sent
    end
  end

  def test_a_tasks_job_stays_out_of_another_clusters_spool
    Dir.mktmpdir do |directory|
      enqueue = lambda do |**settings|
        client = Kathikon::Client.new("http://127.0.0.1:2", **settings)
        Replace.during(client.transport, :call, ->(*) { raise Kathikon::Unavailable }) { define("pay", client: client).enqueue }
      end
      assert_raises(Kathikon::Unavailable) { enqueue.call(environment: { "KATHIKON_SPOOL" => directory }) }
      assert_raises(Kathikon::Invalid) { Kathikon::Spool.new(directory).enqueue(Declined.job) }
      assert_equal ["spooled", 1], [enqueue.call(spool: directory).outcome, Dir.children(directory).size]
    end
  end

  def test_the_recorder_calls_the_final_failure_hook_and_logs_its_exception
    define("pay", on_discard: ->(job, error) { raise "#{job.queue} was #{error.message}" })
    Kathikon::Testing.recorded { |jobs| assert_equal "declined", assert_raises(RuntimeError) { Declined.enqueue && jobs.run }.message }
    assert_includes @log.string, "on_discard raised RuntimeError: pay was declined"
  end

  def test_a_health_file_is_checked_at_startup_and_a_later_failure_is_logged_once
    health = Dir.mktmpdir do |directory|
      [directory, "#{directory}/missing/health"].each { |path| assert_raises(Kathikon::Invalid) { Kathikon::HealthFile.new(path) } }
      File.write("#{directory}/health", "")
      Kathikon::HealthFile.new("#{directory}/health").tap { assert_empty Dir.children(directory) }
    end
    2.times { health.touch }
    assert_equal 1, @log.string.scan("cannot update the health file").size
  end
end
