# frozen_string_literal: true

require "logger"
require "active_job"
require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"
require "stringio"
require_relative "../../../../client/ruby/test/replace"

ActiveJob::Base.logger = Logger.new(nil)
ActiveJob::Base.queue_adapter = :kathikon

# Adds the fields that the test has set, as a tracer does, and returns the serialized job that it receives.
class TracedJob < ActiveJob::Base
  class_attribute :fields
  self.kathikon_result = true

  def serialize = super.merge(fields.call)
  def deserialize(data) = super.tap { @received = data }
  def perform(*) = @received
end

# Fails once after a step, and returns the execution in which that step last ran.
class PayJob < TracedJob
  retry_on IOError, wait: 0

  def perform(*) = Kathikon.current.step("charge") { executions }.tap { raise IOError if executions == 1 }
end

# Tests Active Jobs that are enqueued again with the same idempotency key. Debian does not package the tracers, so `fresh_ids` has
# the fields of sentry-rails, opentelemetry-instrumentation-active_job and Datadog's Data Streams Monitoring.
class RailsKeysTest < Minitest::Test
  TIMEOUT = 30 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))
  there, done = Thread::Queue.new, Thread::Queue.new
  life = Thread.new { Kathikon::Testing.node { |url| there << url and done.pop } }
  there.pop
  Minitest.after_run { (done << true) && life.join }

  def client = Kathikon.client
  def result(id) = Kathikon::Worker.new(queues: ["default"]).start { break client.result(id, timeout: TIMEOUT) }

  def setup
    Kathikon.logger = Logger.new(@log = StringIO.new, level: :warn)
    TracedJob.fields = -> { @sent = fresh_ids }
  end

  def fresh_ids
    @id = "#{SecureRandom.hex(16)}-#{SecureRandom.hex(8)}"
    { "_sentry" => { "trace_propagation_headers" => { "sentry-trace" => "#{@id}-1", "baggage" => @id }, "user" => { "id" => 7 } },
      "__otel_headers" => [["traceparent", "00-#{@id}-01"], ["X-B3-SpanId", @id], ["baggage", "plan=gold,sentry-trace_id=#{@id}"], %w[tenant acme]],
      "dd-pathway-ctx-base64" => @id, "_region" => "eu" }
  end

  # Runs the block in this test's keyed batch, and leaves the batch open as a failed attempt does.
  def fill(owner = client, **options)
    assert_raises(IOError) { owner.batch(key: name, **options) { yield.then { raise IOError } } }
  end

  def test_fresh_ids_do_not_make_a_keyed_job_a_member_or_a_callback_conflict
    assert_equal %w[new exists], Array.new(2) { client.enqueue(TracedJob.new, key: "traced").outcome }
    ids = []
    2.times { fill(then: TracedJob.new) { ids << TracedJob.perform_later.provider_job_id } }
    assert_equal ids.first, ids.last
  end

  def test_a_keyed_job_receives_its_trace_and_the_applications_fields
    parent = "00-#{"a" * 32}-#{"b" * 16}-01"
    job = Replace.during(Kathikon::Tracing, :context, "#{parent} kathikon-sentry=earlier,a=1") { client.enqueue(TracedJob.new, key: name) }
    sentry = { "trace_propagation_headers" => { "sentry-trace" => "#{@id}-1" }, "user" => { "id" => 7 } }
    otel = [%w[baggage plan=gold], %w[tenant acme], ["traceparent", parent], ["tracestate", "kathikon-sentry=#{@id}-1,a=1"]]
    assert_equal [sentry, otel, "eu"], result(job.id).values_at("_sentry", "__otel_headers", "_region")
  end

  def test_a_bulk_member_keeps_its_sentry_id_and_gets_no_invented_parent
    id = nil
    client.batch(key: name) { |batch| batch.enqueue_many([TracedJob.new]) { |_, stored| id = stored } }
    received = result(id)
    assert_equal "#{@id}-1", received.dig("_sentry", "trace_propagation_headers", "sentry-trace")
    assert_nil received["__otel_headers"].assoc("traceparent")
  end

  def test_a_spooled_keyed_job_keeps_its_sentry_id
    Dir.mktmpdir do |directory|
      spool = Kathikon::Spool.new(directory)
      spool.define_singleton_method(:nearly_full?) { false }
      spool.enqueue(TracedJob.new, key: name)
      assert_includes [File.read(Dir["#{directory}/*"].first)[/[ \t]*$/].tr(" \t", "01")].pack("B*"), "kathikon-sentry=#{@id}-1"
    end
  end

  def test_an_unkeyed_job_and_the_callback_of_an_unkeyed_batch_keep_all_ids
    [-> { TracedJob.perform_later.provider_job_id }, -> { client.batch(then: TracedJob.new) { nil }.tap(&:wait).callback_id }].each do |enqueue|
      received = result(enqueue.call)
      assert_equal @sent, received.slice(*@sent.keys)
    end
  end

  def test_a_keyed_job_without_fresh_ids_keeps_its_bytes
    [{}, { "_sentry" => {} }, { "_sentry" => { "user" => { "id" => 7 } }, "__otel_headers" => [] }, { "__otel_headers" => [%w[a b]] }].each do |own|
      TracedJob.fields = -> { { **own, "last" => 1 } }
      expected = TracedJob.new.serialize.merge(Kathikon::ActiveJobs::Payload::PER_RUN)
      assert_equal JSON.generate(expected), JSON.generate(Kathikon::NewJob.from(TracedJob.new, key: name).args)
    end
  end

  def test_fresh_ids_do_not_count_as_a_change_that_repeats_a_step
    assert_equal 1, result(PayJob.perform_later.provider_job_id)
  end

  def test_a_skipped_delayed_member_raises_only_if_its_class_or_arguments_differ
    arguments = [{ amount: BigDecimal("1.5"), unit: :eur }]
    [1, 2].each { |hours| fill { TracedJob.set(wait: hours.hours).perform_later(*arguments) } }
    assert_empty @log.string
    [TracedJob.new("other"), PayJob.new(*arguments)].each do |job|
      assert_raises(Kathikon::Conflict) { client.batch(key: name) { job.enqueue(wait: 3.hours) } }
    end
  end

  def test_a_user_who_may_not_read_the_skipped_members_gets_one_warning
    token = "kth_#{"7" * 64}"
    client.request("PUT", "/v1/users/anonymous", { rights: ["cluster"] })
    client.request("PUT", "/v1/users/filler", { rights: ["enqueue:default"] })
    client.request("POST", "/v1/users/filler/tokens", { hash: Digest::SHA256.hexdigest(Digest::SHA256.hexdigest("#{token}6b617468696b6f6e")) })
    limited = Kathikon::Client.new(ENV.fetch("KATHIKON_URL"), token: token)
    [1, 2, 3].each { |hours| fill(limited) { 2.times { TracedJob.set(wait: hours.hours).perform_later } } }
    assert_match(/\A.*WARN.*cannot check.*\n\z/, @log.string)
  end
end
