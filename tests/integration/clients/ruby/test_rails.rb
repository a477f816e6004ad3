# frozen_string_literal: true

require "fileutils"
require "minitest/autorun"
require "tmpdir"

SHOP = Dir.mktmpdir
FileUtils.cp_r("#{__dir__}/shop/.", SHOP)
FileUtils.touch(ENV["CHARGED"] = "#{SHOP}/charged")
require "#{SHOP}/config/environment"
require "kathikon/testing"

# Tests a Rails application. This test enqueues the jobs, and the worker program runs them.
class RailsTest < Minitest::Test
  PACKAGE = File.expand_path("../../../../client/ruby", __dir__)
  there, done = Thread::Queue.new, Thread::Queue.new
  life = Thread.new { Kathikon::Testing.node { |url| there << url and done.pop } }
  there.pop
  worker = spawn(RbConfig.ruby, "-I#{PACKAGE}/lib", "#{PACKAGE}/exe/kathikon-ruby", chdir: SHOP, err: "#{SHOP}/log")
  Minitest.after_run do
    Process.kill(:TERM, worker)
    good = Process.wait2(worker).last.success?
    done << true
    life.join
    warn File.read("#{SHOP}/log") unless good
    FileUtils.rm_r(SHOP)
    exit(false) unless good
  end

  def client = Kathikon.client

  # What became of a job, once it has ended.
  def ending(id) = client.wait_until_finished("/v1/jobs/#{id}", nil)

  # The calls that a job has had, once they are so many: what it says, its id in the cluster, and the number of the call.
  def calls(job, count)
    sleep 0.02 until (lines = File.readlines(ENV.fetch("CHARGED")).grep(/ #{job.job_id} /)).size >= count
    lines.map { |line| [line.split(" #{job.job_id} ").first, *line.split.last(2)] }
  end

  def test_a_job_keeps_its_id_and_its_arguments
    job = ChargeJob.perform_later("good", card: :visa)
    assert_equal [job.job_id.delete("-"), "completed"], ending(job.provider_job_id).values_at("id", "state")
    assert_match(/good visa\z/, calls(job, 1).first.first)
  end

  def test_one_that_rails_retries_is_another_job_with_the_same_id_for_rails
    job = ChargeJob.perform_later("tired")
    assert_match(/tried again after .*the bank is busy/, ending(job.provider_job_id)["result"])
    assert_equal %w[1 2 3], calls(job, 3).map(&:last)
    assert_equal 3, calls(job, 3).uniq { |call| call[1] }.size
  end

  def test_after_the_last_retry_and_when_rails_discards_it_a_job_has_failed_for_good
    last = calls(ChargeJob.perform_later("busy"), 3).last
    assert_equal ["discarded", 1], ending(last[1]).values_at("state", "attempts")
    closed = ending(ChargeJob.perform_later("closed").provider_job_id)
    assert_equal ["discarded", 1], closed.values_at("state", "attempts")
    assert_match(/\AChargeJob::Closed: the bank has closed\n/, closed["errors"].last["reason"])
  end

  def test_what_rails_does_not_handle_is_tried_again_by_the_cluster
    client.request("PATCH", "/v1/queues/money", { backoff: "fixed", backoff_base_ms: 3_600_000 }) # only this test retries it
    job = ChargeJob.perform_later("on fire")
    sleep 0.02 until client.get(job.provider_job_id)["state"] == "retryable"
    client.retry(job.provider_job_id)
    assert_equal "completed", ending(job.provider_job_id)["state"]
    assert_equal [%w[1 2], 1], [calls(job, 2).map(&:last), calls(job, 2).uniq { |call| call[1] }.size]
  end

  def test_time_priority_and_queue_are_those_of_the_job
    job = ChargeJob.set(wait_until: Time.now + 3600, priority: 10, queue: :later).perform_later("good")
    assert_equal ["scheduled", 990, "later"], client.get(job.provider_job_id).values_at("state", "priority", "queue")
  end

  def test_many_are_stored_at_once
    many = Array.new(3) { ChargeJob.new("good") }
    many.each { |job| job.define_singleton_method(:successfully_enqueued=) { |_| nil } } if Rails::VERSION::MAJOR < 7
    assert_equal 3, ActiveJob::Base.queue_adapter.enqueue_all(many)
    assert_equal ["completed"], (many.map { |job| ending(job.provider_job_id)["state"] }).uniq
  end

  def test_a_class_that_is_not_there_yet_is_waited_for
    job = client.enqueue("NewJob", { job_class: "NewJob", job_id: "1" }, queue: "money")
    sleep 0.02 until client.get(job.id)["history"].any? { |item| item["event"] == "snoozed" }
  end

  def test_changed_code_is_loaded_again
    source = "#{SHOP}/app/jobs/charge_job.rb"
    File.write(source, File.read(source).sub("\#{bank}", "new \#{bank}"))
    assert_match(/\Anew good/, calls(ChargeJob.perform_later("good"), 1).first.first)
  end
end
