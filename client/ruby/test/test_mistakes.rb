# frozen_string_literal: true

require_relative "environment"
require "kathikon/testing"
require "minitest/autorun"
require "tempfile"
require "yaml"

# Tests that jobs print briefly, and that the errors for common mistakes lead to their causes.
class MistakesTest < Minitest::Test
  def assert_error(kind, pattern, &) = assert_match(pattern, assert_raises(kind, &).message)
  def teardown = ENV.delete("KATHIKON_TOKEN")
  def authorization(yaml) = YAML.unsafe_load(yaml).transport.settings.secret.headers["Authorization"]

  def test_a_job_prints_briefly_and_hides_the_access_token
    ENV["KATHIKON_TOKEN"] = "kth_secret"
    job = Kathikon::Job.new("7", "available", "new", Kathikon::Client.new("127.0.0.1:1"))
    assert_output("#<Kathikon::Job 7 new>\n#<Kathikon::Client 127.0.0.1:1>\n") { pp(job, job.client) }
    assert_equal '[{"id":"7","state":"available","outcome":"new"}]', JSON.generate([job])
    refute_includes job.to_yaml, "kth_secret"
    assert_equal job.as_json, YAML.unsafe_load(job.to_yaml).as_json
  end

  def test_a_client_that_is_restored_from_yaml_keeps_its_token
    ENV["KATHIKON_TOKEN"] = "kth_process"
    options = [{}, { token: "kth_given" }, { environment: { "KATHIKON_TOKEN" => "kth_other" } }, { environment: {} }]
    restored = options.map { |given| authorization(Kathikon::Client.new("127.0.0.1:1", **given).to_yaml) }
    assert_equal ["Bearer kth_process", "Bearer kth_given", "Bearer kth_other", nil], restored
  end

  def test_a_restored_client_finds_its_token_under_kathikon_work
    ENV["KATHIKON_TOKEN"] = "kth_process"
    yaml = Kathikon::Client.new("127.0.0.1:1").to_yaml
    ENV.update("KATHIKON_TOKEN" => "4711", "KATHIKON_USER_TOKEN" => "kth_process")
    assert_equal "Bearer kth_process", authorization(yaml)
  ensure
    ENV.delete("KATHIKON_USER_TOKEN")
  end

  def test_a_job_is_restored_from_yaml_without_its_token_file
    yaml = Tempfile.create do |file|
      File.write(file, "kth_secret")
      Kathikon::Job.new("7", "available", "new", Kathikon::Client.new("127.0.0.1:1", token_file: file.path)).to_yaml
    end
    assert_equal "7", YAML.unsafe_load(yaml).id
  end

  def test_a_decorator_passes_for_its_object
    decorator = Struct.new(:job) { define_method(:method_missing) { |name| job.public_send(name) } }
    Kathikon::Testing.recorded do |jobs|
      Kathikon.client.enqueue("mail", {}, after: [decorator.new(Kathikon.client.enqueue("mail"))])
      assert_equal 2, jobs.size
    end
  end

  def test_an_error_names_the_argument_or_the_replacement
    Kathikon::Testing.recorded do
      client = Kathikon::Client.new
      assert_error(TypeError, /an instance of Time, in the argument "at" of task mail/) { client.enqueue("mail", { to: 1, at: [Time.now] }) }
      assert_error(NoMethodError, /\Aid: .*option key/) { client.enqueue("mail", {}, id: 7) }
      assert_error(NoMethodError, /\Aafter: /) { client.enqueue("mail", {}, after: [7]) }
      assert_error(NoMethodError, /\Ajobs: /) { client.enqueue_many(7) }
      assert_error(TypeError, /\Aspool: /) { Kathikon::Client.new(spool: 5) }
      assert_error(ArgumentError, /"wait"; did you mean "delay"\?/) { client.enqueue("mail", {}, wait: 5) }
      assert_error(ArgumentError, /time_limit/) { client.enqueue("mail", {}, timeout: 5) }
      %i[rate rate_limit].each { |name| assert_error(ArgumentError, /queue setting/) { client.enqueue("mail", {}, name => 5) } }
      assert_match(/use the option key/, Kathikon.const_get(:Validation).problem("id" => "order7").to_s)
    end
  end

  def test_only_reading_a_dropped_result_fails
    member = Kathikon::Outcome.new("7", "export", "completed", Kathikon::Results.dropped("too large"), nil)
    assert_error(Kathikon::ResultDropped, /\Ajob 7 has completed, but its result was dropped: too large\z/) { member.result }
    assert_output(/too large/) { pp(member, member.to_h, member.to_s, member == member.dup) }
    member.result = { "kathikon_dropped_result" => "a value", "rows" => 1 }
    assert_equal 1, member.result["rows"]
  end

  def test_an_exhausted_enumerator_in_the_block_does_not_silently_end_the_results
    job = { "state" => "completed" }
    results = Kathikon::Results.new(false) { |cursor| { "jobs" => [job], "gone" => 0, "cursor" => ("last" unless cursor) } }
    names = %w[a b c].each
    assert_same(results, results.each { names.next })
    assert_raises(StopIteration) { results.each { names.next } }
  end

  def test_progress_becomes_a_whole_percentage
    attempt = Kathikon::Attempt.allocate
    { 100.0 / 3 => 33, -1 => 0, 101 => 100, Float::INFINITY => 100, Float::NAN => 0 }.each do |given, sent|
      attempt.progress(given)
      assert_equal [sent, ""], attempt.latest_progress
    end
  end

  def test_a_timeout_names_its_cause
    outlived = Kathikon::Testing.node do
      client = Kathikon::Client.new
      job, batch = client.enqueue("mail"), client.batch
      assert_output("#<Kathikon::Batch #{batch.id}>\n") { pp(batch) }
      assert_error(Kathikon::NotYet, /it is available; see `kathikon show #{job.id}`\z/) { job.result(timeout: 0) }
      assert_error(Kathikon::NotYet, /see `kathikon batch show #{batch.id}`\z/) { batch.wait(timeout: 0) }
      token = client.request("POST", "/v1/jobs/claim", { queues: ["default"] }).dig("jobs", 0, "token")
      client.request("POST", "/v1/jobs/#{job.id}/fail", { token: token, reason: "busy\n  mail.rb:1" })
      assert_error(Kathikon::NotYet, /; last error: busy\z/) { job.result(timeout: 0) }
      Kathikon::Client.new(timeout: 0.01)
    end
    assert_error(Kathikon::Unavailable, /a test node that has ended/) { outlived.get("7") }
  end

  def test_a_node_that_never_answers_suggests_the_access_token
    TCPServer.open("127.0.0.1", 0) do |silent|
      client = Kathikon::Client.new("127.0.0.1:#{silent.addr[1]}", timeout: 0.5 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1)))
      assert_error(Kathikon::Unavailable, /the access token may be missing or wrong\z/) { client.get("7") }
    end
  end
end
