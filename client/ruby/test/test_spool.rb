# frozen_string_literal: true

require "kathikon/testing"
require "minitest/autorun"
require "tmpdir"
require_relative "replace"

# Tests when a client spools, and what it writes. The transport is replaced, so no request is sent.
class SpoolTest < Minitest::Test
  def run = Dir.mktmpdir { |directory| (@directory = directory) && Replace.during(Kathikon, :logger, Logger.new(nil)) { super() } }

  def client = @client ||= Kathikon::Client.new(environment: { "KATHIKON_SPOOL" => @directory })
  def files = Dir.children(@directory).grep_v(/\.ordered\z/).sort
  def lines = files.flat_map { |name| File.readlines("#{@directory}/#{name}") }.map { |line| JSON.parse(line) }
  def failing(error = Kathikon::Unavailable, &block) = Replace.during(client.transport, :call, ->(*) { raise error }, &block)
  def now_ms = Process.clock_gettime(Process::CLOCK_REALTIME, :millisecond)

  def test_a_line_is_the_job_as_it_was_given
    job = failing { client.enqueue("w", { a: 1 }, delay: 60, meta: [1]) }
    assert_equal "spooled", job.outcome
    assert_equal [{ "id" => job.id, "worker" => "w", "schedule_in_ms" => 60_000, "args" => { "a" => 1 }, "meta_base64" => "WzFd" }], lines
    assert_match(/\A\d{13}-\h{16}\.jobs\z/, files.first)
    assert_equal 0o640, File.stat("#{@directory}/#{files.first}").mode & 0o777
  end

  def test_a_job_is_spooled_even_if_the_tracer_fails
    id = Replace.during(Kathikon::Tracing, :context, -> { raise "broken" }) { Kathikon::Spool.new(@directory).enqueue("w") }
    assert_equal [id], lines.map { |line| line["id"] }
  end

  def test_a_request_keeps_its_traceparent_if_the_tracestate_does_not_fit_in_the_file
    jobs = Array.new(1000) { Kathikon::NewJob.new("w", { text: "x" * 3400 }) }
    Replace.during(Kathikon::Tracing, :context, -> { "a ".ljust(640, "s") }) { failing { client.enqueue_many(jobs) } }
    assert_equal [1000], files.map { |name| File.read("#{@directory}/#{name}").scan("} \t\t    \t\n").size }
  end

  def test_the_name_has_the_time_at_which_the_call_started
    before, sent = now_ms, nil
    slow = ->(*) { (sent = now_ms) && sleep(0.01) && raise(Kathikon::OutcomeUnknown) }
    Replace.during(client.transport, :call, slow) { client.enqueue("w") }
    assert_includes before..sent, files.first.to_i
  end

  def test_files_are_limited_in_size_and_keep_the_order_of_the_jobs
    jobs = Array.new(1001) { Kathikon::NewJob.new("w") } + Array.new(9) { Kathikon::NewJob.new("w", { text: "x" * 1_000_000 }) }
    last = failing { [assert_equal(1010, client.enqueue_many(jobs).spooled), client.enqueue("w")].last }
    assert_equal [*jobs, last].map(&:id), lines.map { |line| line["id"] }
    assert_equal [1000, 5, 4, 1, 1], files.map { |name| File.foreach("#{@directory}/#{name}").count }
  end

  def test_ordered_jobs_do_not_follow_an_unordered_job
    jobs = Array.new(2000) { |n| Kathikon::NewJob.new("w", {}, group: "g", group_ordered: n != 999) }
    response = { "new" => 999, "exists" => 0, "errors" => [{ "line" => 1000, "status" => 507 }] }
    Replace.during(client.transport, :call, ->(*) { response }) { assert_equal 2, client.enqueue_many(jobs).spooled }
  end

  def test_ordered_jobs_follow_a_spooled_job_of_the_same_call
    jobs = Array.new(2000) { Kathikon::NewJob.new("w", {}, group: "g", group_ordered: true) }
    response = { "new" => 999, "exists" => 0, "errors" => [{ "line" => 1000, "status" => 507 }] }
    Replace.during(client.transport, :call, ->(*) { response }) { assert_equal 999, client.enqueue_many(jobs).new }
    assert_equal jobs.drop(999).map(&:id), lines.map { |line| line["id"] }
  end

  def test_names_stay_in_order_without_moving_into_the_future
    names = Array.new(5000) { Kathikon::Spool.next_name }
    assert_operator names.last.to_i, :<=, now_ms
    assert_equal names.uniq.sort, names
  end

  def test_a_streamed_job_gets_the_time_of_its_request
    produced_at = nil
    jobs = Enumerator.new { |stream| sleep(0.01) && (produced_at = now_ms) && (stream << Kathikon::NewJob.new("w")) }
    failing { client.enqueue_many(jobs) }
    assert_operator files.first.to_i, :>=, produced_at
  end

  def test_a_batch_member_and_an_invalid_job_are_not_spooled
    failing { assert_raises(Kathikon::Unavailable) { client.enqueue("w", {}, batch: "1" * 32) } }
    failing(Kathikon::Invalid) { assert_raises(Kathikon::Invalid) { client.enqueue("w") } }
    assert_empty files
  end

  def test_a_nearly_full_disk_is_not_used
    Replace.during(IO, :popen, "9 100 50 100\n") { failing { assert_raises(Kathikon::Unavailable) { client.enqueue("w") } } }
    assert_empty files
  end

  def test_a_failed_rename_leaves_nothing_behind
    Replace.during(File, :rename, ->(*) { raise Errno::EIO }) { failing { assert_raises(Kathikon::Unavailable) { client.enqueue("w") } } }
    assert_empty files
  end

  def test_a_failed_sync_of_the_directory_is_an_unknown_outcome
    real = File.method(:open)
    broken = ->(path, *rest, &block) { path == @directory ? raise(Errno::EIO) : real.call(path, *rest, &block) }
    error = Replace.during(File, :open, broken) { failing { assert_raises(Kathikon::OutcomeUnknown) { client.enqueue("w") } } }
    assert_equal [error.job.id], lines.map { |line| line["id"] }
    assert_includes error.message, error.job.id
  end

  def test_a_missing_directory_is_an_error_at_startup
    assert_equal "spool", assert_raises(Kathikon::Invalid) { Kathikon::Client.new(spool: "#{@directory}/missing") }.field
  end

  def test_an_isolated_test_reaches_neither_the_cluster_nor_the_spool
    closed = TCPServer.open("127.0.0.1", 0) { |server| "http://127.0.0.1:#{server.addr[1]}" }
    @client = Kathikon::Client.new(timeout: 0.05, environment: { "KATHIKON_URL" => closed, "KATHIKON_SPOOL" => @directory })
    Kathikon::Testing.isolate
    assert_match(/use Kathikon::Testing.recorded/, assert_raises(Kathikon::Invalid) { client.enqueue("w") }.message)
    Kathikon::Testing.recorded { assert_equal "new", client.enqueue("w").outcome }
    assert_empty files
  ensure
    Kathikon::Transport.isolated = false
  end
end
