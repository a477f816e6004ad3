# frozen_string_literal: true

require "fileutils"
require "minitest/autorun"
require "tmpdir"

ROOT = File.expand_path("../../../..", __dir__)
SHOP = Dir.mktmpdir
FileUtils.cp_r("#{__dir__}/shop/.", SHOP)

# The guide's named examples become part of the application. Each script is followed by its output.
GUIDE = File.read("#{ROOT}/docs/guides/rails.md")
EXAMPLES = GUIDE.scan(/^```ruby (\S+)\n(.*?)^```\n(?:\n```text output\n(.*?)^```\n)?/m)
EXAMPLES.each { |name, code, _| File.write("#{SHOP}/#{"app/jobs/" if name.end_with?("_job.rb")}#{name}", code) }
File.delete("#{SHOP}/app/jobs/import_job.rb") unless (CONTINUABLE = $LOAD_PATH.resolve_feature_path("active_job/continuable") ||
                                                                    Gem.find_files("active_job/continuable.rb").any?)

require "#{SHOP}/config/environment"
require "kathikon/testing"
require "kathikon/worker"
ActiveRecord::Migration.suppress_messages { load "#{SHOP}/db/schema.rb" }
ActiveRecord::Base.connection.execute("PRAGMA journal_mode = WAL") # readers in one process must not block a writer in the other

# A queue adapter that only counts its jobs.
class OtherAdapter
  def count = @count.to_i
  def enqueue(_job) = @count = count + 1
  def enqueue_at(job, _time) = enqueue(job)
  def enqueue_after_transaction_commit? = false
end

# Tests a Rails application with Action Mailer and a database. This test enqueues the jobs, and the worker program runs them.
class RailsTest < Minitest::Test
  LEASE = 2 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))
  there, done = Thread::Queue.new, Thread::Queue.new
  life = Thread.new { Kathikon::Testing.node { |url| there << url and done.pop } }
  there.pop
  worker = spawn(RbConfig.ruby, "-I#{ROOT}/client/ruby/lib", "#{ROOT}/client/ruby/exe/kathikon-ruby", chdir: SHOP, err: "#{SHOP}/log")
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
  def result(job) = client.result(job.provider_job_id, timeout: 15 * LEASE)
  def ending(job) = client.wait_until_finished("/v1/jobs/#{job.provider_job_id}", 15 * LEASE)
  def first_lines(record) = record["errors"].map { |error| error["reason"][/.*/] }

  def record_when(job)
    loop do # the test runner stops the test if this hangs
      record = client.get(job.provider_job_id)
      yield(record) ? (return record) : sleep(0.02)
    end
  end

  EXAMPLES.select(&:last).each do |name, _, output|
    define_method("test_the_guides_#{name.delete_suffix(".rb")}_example") do
      assert_equal output, capture_io { load "#{SHOP}/#{name}" }.first
    end
  end

  def test_every_ruby_example_in_the_guide_is_run
    assert_equal GUIDE.scan(/^```ruby/).size, (EXAMPLES.count { |name, _, output| output || name.end_with?("_job.rb") })
  end

  def test_the_client_applies_job_options_to_an_active_job
    jobs = Array.new(2) { client.enqueue(ReminderJob.new(30), unique: "monthly reminder", delay: 1.hour) }
    assert_equal %w[new duplicate], (jobs.map { |job| job.outcome.to_s })
  end

  def test_an_email_is_sent_without_a_warning_about_its_result
    assert_nil result(OrderMailer.receipt(Order.create!(email: "eve@example.org", total: 5)).deliver_later)
    assert_includes File.read("#{SHOP}/outbox/eve@example.org"), "You paid 5.0."
    refute_match(/MailDeliveryJob.*dropped/, File.read("#{SHOP}/log"))
  end

  def test_a_job_keeps_its_id_and_a_decimal_argument
    job = ScriptJob.perform_later(value: BigDecimal("19.99"))
    assert_equal job.job_id.delete("-"), job.provider_job_id
    assert_equal [job.job_id, "BigDecimal", "19.99"], result(job).values_at("job_id", "class", "value")
  end

  def test_a_member_of_a_batch_with_a_key_can_depend_on_an_active_job
    client.batch(key: "rails chain") do |batch|
      batch.enqueue(first = ScriptJob.new)
      assert_equal 1, batch.enqueue(ScriptJob.new, after: first).result["executions"]
    end
  end

  def test_a_job_object_that_is_enqueued_twice_runs_twice
    job = ScriptJob.new
    ids = [job.enqueue.provider_job_id, job.enqueue.provider_job_id, client.enqueue(job).id]
    assert_equal [job.job_id] * 3, (ids.uniq.map { |id| client.result(id)["job_id"] })
  end

  def test_a_job_object_that_is_enqueued_again_after_an_unknown_outcome_runs_once
    job, stored = ScriptJob.new, nil
    client.define_singleton_method(:enqueue) do |new|
      singleton_class.remove_method(:enqueue)
      (stored = enqueue(new)) && raise(Kathikon::OutcomeUnknown)
    end
    assert_raises(Kathikon::OutcomeUnknown) { job.enqueue }
    assert_equal stored.id, job.enqueue(priority: 1).provider_job_id
  end

  def test_retry_on_fails_the_same_job_and_counts_each_exception_separately
    job = ScriptJob.perform_later("Busy", "Retry", "Slow", "Busy")
    assert_equal 5, result(job)["executions"]
    assert_equal ["ScriptJob::Busy: step Busy", "again", "ScriptJob::Slow: step Slow", "ScriptJob::Busy: step Busy"], first_lines(ending(job))
  end

  def test_retry_on_keeps_its_count_after_another_kind_of_failure
    record = ending(ScriptJob.perform_later("Busy", "Busy", "Retry", "Busy"))
    assert_equal ["discarded", 4], record.values_at("state", "attempts")
  end

  def test_retry_on_keeps_its_count_after_a_long_message_and_does_not_count_other_failures
    record = ending(ScriptJob.perform_later("Verbose", "Retry", "Retry", "Verbose", "Retry", "Verbose"))
    assert_equal ["discarded", 6], record.values_at("state", "attempts")
  end

  def test_retry_on_counts_the_attempts_whose_errors_were_dropped
    record = ending(ScriptJob.perform_later("Slow", *["Retry"] * 16, "Slow"))
    assert_equal ["discarded", 18], record.values_at("state", "attempts")
  end

  def test_retry_on_keeps_the_place_in_an_ordered_group
    first, second = [%w[Busy Busy], []].map { |steps| ScriptJob.perform_later(*steps, value: "ordered") }
    assert_operator ending(second)["started_at_ms"], :>=, ending(first)["completed_at_ms"]
  end

  def test_kathikon_options_may_be_a_class_method_and_are_checked
    job = Class.new(ApplicationJob) { def self.kathikon_options = { key: "once" } }.new
    assert_match(/unknown option "key"/, assert_raises(ArgumentError) { job.enqueue }.message)
  end

  def test_an_invalid_setting_of_a_class_raises_but_an_option_of_rails_is_not_checked
    %i[kathikon_result= kathikon_on_discard= kathikon_client=].each do |setting|
      assert_raises(ArgumentError) { Class.new(ApplicationJob).public_send(setting, "no") }
    end
    assert_nil result(ScriptJob.set(unknown: 1).perform_later)["priority"]
  end

  def test_an_option_beside_an_active_job_replaces_both_forms_of_its_own
    job = LedgerJob.new(7, 500).tap { |one| one.scheduled_at = 1.day.from_now }
    body = Kathikon::NewJob.from(job, delay: 5, expires_at: Time.at(9), group_limit: 2, key: "ledger").body
    assert_equal({ "id" => Kathikon::NewJob.id_of("ledger"), "schedule_in_ms" => 5000, "expires_at_ms" => 9000, "group_limit" => 2 },
                 body.select { |field, _| field.match?(/\A(id|schedule|expires|group_)/) })
    assert_raises(TypeError) { client.enqueue(ReminderJob.new(1), at: "tomorrow") }
    assert_raises(ArgumentError) { client.enqueue(ReminderJob.new(1), { queue: "other" }) }
    assert_match(/did you mean "queue"/, assert_raises(ArgumentError) { client.enqueue(ReminderJob.new(1), qeue: "other") }.message)
  end

  def test_a_value_is_not_stored_unless_the_class_asks_for_it
    job = ReminderJob.perform_later(1)
    assert_match(/has completed.*self.kathikon_result = true/, assert_raises(Kathikon::ResultDropped) { result(job) }.message)
    refute_match(/ReminderJob.*dropped/, File.read("#{SHOP}/log"))
    assert_nil result(QuietJob.perform_later)
  end

  def test_a_retry_keeps_the_locale_even_if_the_job_changes
    assert_equal "fr", result(I18n.with_locale(:fr) { ScriptJob.perform_later("Busy", "Moved") })["locale"]
  end

  def test_retry_on_sets_the_delay_and_the_job_can_be_cancelled_meanwhile
    job = ScriptJob.perform_later("Later")
    record = record_when(job) { |found| found["state"] == "retryable" }
    assert_operator record["available_at_ms"] - record["inserted_at_ms"], :>, 3_000_000
    assert_equal "cancelled", client.cancel(job.provider_job_id)["state"]
  end

  def test_a_job_is_discarded_when_rails_gives_up_and_only_unhandled_errors_are_reported
    reported = -> { File.exist?("#{SHOP}/reported") ? File.readlines("#{SHOP}/reported", chomp: true).grep(/Busy|Slow|Closed/) : [] }
    earlier = reported.call
    { %w[Busy Busy Busy] => 3, %w[Slow Slow] => 2, %w[Closed] => 1 }.each do |steps, attempts|
      record = ending(ScriptJob.perform_later(*steps))
      assert_equal ["discarded", ["ScriptJob::#{steps.first}: step #{steps.first}"] * attempts], [record["state"], first_lines(record)]
    end
    assert_equal [*earlier, "step Busy"], reported.call if Rails.respond_to?(:error)
  end

  def test_the_cluster_retries_what_rails_does_not_handle
    client.request("PATCH", "/v1/queues/shop_scripts", { backoff: "fixed", backoff_base_ms: 3_600_000 }) # only this test retries it
    job = ScriptJob.perform_later("IOError")
    record_when(job) { |record| record["errors"].any? }
    client.retry(job.provider_job_id)
    assert_equal 2, result(job)["executions"]
  end

  def test_a_retry_that_the_stored_job_cannot_express_counts_once_in_its_batch
    moved = limited = nil
    batch = client.batch do |open|
      moved = ScriptJob.perform_later("Moved")
      limited = open.enqueue(ScriptJob.new("Busy", "Busy", "Busy"), max_attempts: 1)
    end
    assert_equal [moved.job_id, 2, 5], result(moved).values_at("job_id", "executions", "priority")
    assert_raises(Kathikon::JobFailed) { limited.result }
    assert_equal ["failed", 2, %w[completed discarded]], [*batch.wait.values_at("state", "members"), batch.results.map(&:state).sort]
  end

  def test_a_job_that_raises_after_it_has_continued_is_not_also_retried
    job = ScriptJob.perform_later("Interrupted")
    record = record_when(job) { |found| found["state"] == "completed" || found["errors"].any? }
    assert_equal [[], 2], [first_lines(record), result(job)["executions"]]
    assert_match(/runs again as it has requested.*step Interrupted/, File.read("#{SHOP}/log"))
    assert_includes File.read("#{SHOP}/reported"), "step Interrupted" if Rails.respond_to?(:error)
  end

  def test_retry_on_applies_to_a_job_that_made_an_argument_invalid
    job = ScriptJob.perform_later("Garbled", "Garbled", value: "text")
    assert_equal "ScriptJob::Garbled: step Garbled", first_lines(record_when(job) { |found| found["errors"].any? }).first
    assert_equal ["discarded", 2], ending(job).values_at("state", "attempts")
  end

  # Returns a new job class with the given adapter. No worker serves its queue.
  def job_class(name, adapter = OtherAdapter.new)
    Object.const_set(name, Class.new(ReminderJob) { queue_as :idle }).tap { |job| job.queue_adapter = adapter }
  end

  # Returns a new job class that waits for a commit.
  def deferred_class(name)
    job_class(name, :kathikon).tap { |job| job.enqueue_after_transaction_commit = Rails::VERSION::MAJOR == 7 ? :always : true }
  end

  def members(&) = client.request("GET", "/v1/batches/#{client.batch(&).id}")["members"]
  def stored(job_class) = client.jobs(task: job_class.name).count

  def test_a_batch_raises_before_a_job_goes_to_another_adapter
    job = job_class(:ElsewhereJob)
    job.perform_later(1)
    [job, job.set(wait: 60)].each do |sender|
      assert_match(/ElsewhereJob cannot join.*OtherAdapter/, assert_raises(Kathikon::Invalid) { members { sender.perform_later(1) } }.message)
    end
    assert_equal 1, job.queue_adapter.count
  end

  def test_a_batch_accepts_the_adapters_for_tests_and_an_enqueue_that_a_callback_halts
    halted = job_class(:HaltedJob, :kathikon).tap { |job| job.before_enqueue { throw :abort } }
    classes = [ReminderJob, halted, job_class(:InlineJob, :inline), job_class(:TestedJob, :test)]
    assert_equal(1, members { classes.each { |job| job.perform_later(1) } })
  end

  def test_a_batch_raises_if_a_library_defers_a_job_past_its_closing
    waiting = []
    adapter = Class.new(ActiveJob::QueueAdapters::KathikonAdapter) { define_method(:enqueue) { |job| waiting << -> { super(job) } } }
    job = job_class(:LibraryJob, Object.const_set(:LibraryAdapter, adapter).new)
    assert_equal(1, members { Order.transaction { job.perform_later(1) } && waiting.pop.call })
    assert_raises(Kathikon::Invalid) { Order.transaction { members { job.perform_later(1) } } }
  end

  def test_an_outbox_row_has_the_options_of_the_job_class
    body = Kathikon::NewJob.from(LedgerJob.new(7, 500)).body
    assert_equal ["account-7", true], body.values_at("group", "group_ordered")
    assert_nil client.wait(client.request("POST", "/v1/jobs", body)["id"], timeout: 15 * LEASE)
  end

  if Rails.gem_version >= Gem::Version.new("7.1")
    def test_a_batch_raises_before_a_bulk_enqueue_sends_any_job_if_one_has_another_adapter
      own, other = jobs = [job_class(:BulkJob, :kathikon).new(1), job_class(:BulkElsewhereJob).new(1)]
      assert_raises(Kathikon::Invalid) { members { ActiveJob.perform_all_later(jobs) } }
      assert_equal [0, 0], [stored(own.class), other.queue_adapter.count]
      ActiveJob.perform_all_later(jobs)
      assert_equal [1, 1], [stored(own.class), other.queue_adapter.count]
    end
  end

  def test_a_batch_fails_if_a_member_keeps_failing_under_retry_on
    batch = client.batch { ScriptJob.perform_later("Slow", "Slow") }
    assert_equal ["failed", 1, 1], batch.wait.values_at("state", "members", "discarded")
  end

  if Rails.gem_version >= Gem::Version.new("7.2")
    def test_a_batch_raises_before_a_transaction_defers_a_job_past_its_closing
      job = deferred_class(:DeferredJob)
      Order.transaction do
        assert_match(/outside the transaction/, assert_raises(Kathikon::Invalid) { members { job.perform_later(1) } }.message)
        assert_raises(Kathikon::Invalid) { members { Order.transaction(requires_new: true) { job.perform_later(1) } } }
        job.perform_later(1)
      end
      assert_equal 1, stored(job)
    end

    def test_a_batch_accepts_a_transaction_inside_its_block_and_the_transaction_of_a_test
      job = deferred_class(:CommittedJob)
      fill = proc { [true, false].each { |commits| Order.transaction { job.perform_later(1) && !commits && raise(ActiveRecord::Rollback) } } }
      assert_equal [1, 1], [members(&fill), Order.transaction(joinable: false) { members(&fill) }]
    end

    def test_a_batch_in_a_transaction_accepts_a_job_that_rails_does_not_defer
      job = job_class(:ImmediateJob, :kathikon).tap { |one| one.enqueue_after_transaction_commit = Rails::VERSION::MAJOR == 7 && :never }
      assert_equal 1, Order.transaction { members { job.perform_later(1) } }
    end

    def test_which_versions_defer_a_bulk_enqueue
      job, defers = deferred_class(:DeferredBulkJob).new(1), Rails.gem_version >= Gem::Version.new("8.1.2")
      is_deferred = Order.transaction { ActiveJob.perform_all_later(job).then { job.provider_job_id.nil? } }
      assert_equal [defers, "DeferredBulkJob"], [is_deferred, client.get(job.provider_job_id)["worker"]]
      assert_equal(1, members { Order.transaction { ActiveJob.perform_all_later(job.class.new(1)) } })
      enclosed = -> { Order.transaction { members { ActiveJob.perform_all_later(job.class.new(1)) } } }
      defers ? assert_raises(Kathikon::Invalid, &enclosed) : assert_equal(1, enclosed.call)
    end

    def test_retry_on_fails_the_same_job_if_a_hook_has_opened_a_transaction
      ScriptJob.enqueue_after_transaction_commit = Rails::VERSION::MAJOR == 7 ? :always : true
      job = ScriptJob.set(queue: "wrapped").perform_later("Slow", "Slow")
      Kathikon::Worker.new(queues: [job.queue_name], around: ->(_, &work) { Order.transaction(&work) }).start do
        assert_equal ["discarded", 2], ending(job).values_at("state", "attempts")
      end
    end
  end

  def test_a_batch_with_a_key_recognizes_active_jobs
    ids = Array.new(2) do
      jobs = []
      assert_raises(KeyError) do
        client.batch(key: "twice", then: ScriptJob.new) do
          jobs << ScriptJob.perform_later << ScriptJob.set(wait: 1.hour).perform_later
          raise KeyError
        end
      end
      jobs.map(&:provider_job_id)
    end
    assert_equal ids.first.uniq, ids.last
  end

  def test_each_run_of_a_schedule_has_its_own_job_id
    client.schedule("leap", "0 6 29 2 *", ScriptJob.new)
    ids = Array.new(2) { client.request("POST", "/v1/schedules/leap/run")["id"] }
    assert_equal ids, (ids.uniq.map { |id| client.result(id)["job_id"].delete("-") })
    assert_match(/such as .*MailJob.new/, assert_raises(TypeError) { client.schedule("leap", "0 6 29 2 *", ScriptJob) }.message)
  end

  def test_time_priority_and_queue_are_those_of_the_job
    job = ScriptJob.set(wait_until: Time.now + 3600, priority: 10, queue: :later).perform_later
    assert_equal ["scheduled", 990, "shop_later"], client.get(job.provider_job_id).values_at("state", "priority", "queue")
  end

  def test_many_are_stored_at_once
    many = Array.new(3) { ScriptJob.new }
    many.each { |job| job.define_singleton_method(:successfully_enqueued=) { |_| nil } } if Rails::VERSION::MAJOR < 7
    assert_equal 3, ActiveJob::Base.queue_adapter.enqueue_all(many)
    assert_equal many.map(&:job_id), (many.map { |job| result(job)["job_id"] })
  end

  def test_a_class_or_serializer_that_is_not_deployed_yet_is_waited_for
    [{ job_class: "NewJob", job_id: "1" }, { job_class: "ScriptJob", job_id: "2", arguments: [{ _aj_serialized: "NewSerializer" }] }].each do |args|
      job = client.enqueue(args[:job_class], args, queue: "shop_scripts")
      sleep 0.02 until (event = client.get(job.id)["history"][2])
      assert_equal "snoozed", event["event"]
      job.cancel
    end
  end

  # Starts a worker that serves only `job`, and yields once the job is running.
  def with_own_worker(job)
    client.request("PATCH", "/v1/queues/#{job.queue_name}", { lease_ms: LEASE * 1000 }) # a cancel request arrives with a heartbeat
    job.enqueue
    Kathikon::Worker.new(queues: [job.queue_name], grace: 3600).start do
      record_when(job) { |record| record["progress"] }
      yield
    end
  end

  def sweep(queue) = SweepJob.new.tap { |job| job.queue_name = queue }

  def test_a_long_job_saves_its_place_at_the_start_of_a_shutdown
    with_own_worker(job = sweep("deploy")) { nil }
    Kathikon::Worker.new(queues: ["deploy"]).start { assert_equal "resumed", result(job) }
  end

  def test_a_long_job_that_is_cancelled_does_not_continue
    with_own_worker(job = sweep("cancel")) do
      client.cancel(job.provider_job_id)
      assert_equal "cancelled", ending(job)["state"]
    end
  end

  if CONTINUABLE
    def test_the_guides_continuation_resumes_at_its_cursor
      orders, seen, job = Array.new(3) { Order.create! }, Thread::Queue.new, ImportJob.new.set(queue: "import")
      ImportJob.resume_options = { wait: 0 }
      ImportJob.define_method(:import) do |order|
        next unless orders.include?(order)
        seen << order.id
        Kathikon.current.progress(1)
        sleep 0.02 until Kathikon.current.stopping? || resumptions.positive?
      end
      with_own_worker(job) { nil }
      assert_equal 1, seen.size
      Kathikon::Worker.new(queues: [job.queue_name]).start { ending(job) }
      assert_equal orders.map(&:id), Array.new(seen.size) { seen.pop }
    end
  end

  def test_changed_code_is_loaded_again
    versions = -> { [result(ScriptJob.perform_later), VersionTask.enqueue.result(timeout: 15 * LEASE)].map { |value| value["version"] } }
    assert_equal [1, 1], versions.call
    %w[jobs/script_job tasks/version_task].map { |name| "#{SHOP}/app/#{name}.rb" }.each do |source|
      File.write(source, File.read(source).sub('"version" => 1', '"version" => 2'))
    end
    assert_equal [2, 2], versions.call
  end
end
