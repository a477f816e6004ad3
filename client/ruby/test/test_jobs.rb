# frozen_string_literal: true

require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"

# Tests how jobs are encoded, and how their outcomes are determined.
class JobsTest < Minitest::Test
  # Fails as it is told.
  class Fragile
    include Kathikon::Task
    task "fragile", queue: "eggs", discard_on: KeyError
  end

  def test_options_become_words_of_the_api
    at = Time.at(1_797_740_008, 14, :millisecond)
    job = Kathikon::NewJob.new("w", { to: "x" }, at: at, delay: 0.0001, lease: 30, unique: "u", unique_until: 2, replace: true,
                                                 after: ["a", Kathikon::Job.new("b")], queue: nil)
    assert_equal({ "worker" => "w", "schedule_at_ms" => 1_797_740_008_014, "schedule_in_ms" => 1, "lease_ms" => 30_000, "unique_key" => "u",
                   "unique_until" => 2000, "unique_replace" => true, "after" => %w[a b], "args" => { to: "x" } }, job.later)
    assert_match(/unknown option "to".*in braces/, assert_raises(ArgumentError) { Kathikon::NewJob.new("w", to: "x") }.message)
    assert_raises(TypeError) { Kathikon::NewJob.new("w", delay: "5").body }
  end

  def assert_rejects(pattern, &) = assert_match(pattern, assert_raises(ArgumentError, TypeError, &).message)

  def test_a_lock_type_of_sidekiq_is_not_a_key
    [:until_executed, "while_executing"].each { |key| assert_rejects(/lock type #{key}/) { Fragile.set(unique: key).job } }
    assert_equal :until_friday, Fragile.set(unique: :until_friday).job.body["unique_key"]
  end

  def test_an_argument_beside_a_built_job_applies_or_raises
    client = Kathikon::Client.new("127.0.0.1:1")
    Kathikon::Testing.recorded do |jobs|
      client.enqueue("fragile", { queue: "an argument" })
      client.enqueue(Fragile.job, {}, queue: "keyword")
      client.enqueue(Fragile.job, nil)
      assert_rejects(/enqueue\(job, \*\*options\)/) { client.enqueue(Fragile.job, { queue: "positional" }) }
      assert_rejects(/unknown option "qeue"; did you mean "queue"\?/) { client.enqueue(Fragile.job, qeue: "typo") }
      assert_rejects(/another batch/) { client.batch.enqueue(Fragile.job, batch: "7" * 32) }
      assert_equal %w[default keyword eggs], jobs.map { |job| job.options.fetch(:queue, "default") }
    end
  end

  def test_a_schedule_or_callback_rejects_the_options_that_it_cannot_apply
    Kathikon::Testing.recorded do |jobs|
      assert_rejects(/did you mean "zone"/) { Kathikon.client.schedule("daily", "0 6 * * *", Fragile.job, zoen: "UTC") }
      assert_rejects(/omit the options key and id/) { Kathikon.client.batch(then: Fragile.set(key: "once").job) }
      assert_empty jobs.calls
    end
  end

  def test_a_calls_form_of_an_option_replaces_the_other_form
    defaults = Fragile.set(at: Time.at(2), expires_in: 5, group_limit: 2)
    call = { delay: 60, expires_at: Time.at(3), group_ordered: true }
    [defaults.set(**call).job, defaults.job.with(**call)].each { |job| assert_equal({ queue: "eggs", **call }, job.options) }
    assert_equal [Time.at(2), 2], defaults.set(delay: nil, group_ordered: false).job.options.values_at(:at, :group_limit)
  end

  def test_groups_and_expiry_become_keys_of_the_api
    job = Kathikon::NewJob.new("w", group: 7, group_limit: 2, group_ordered: false, group_rate: [100, 60], expires_in: 1.5, expires_at: Time.at(2))
    assert_equal({ "group" => "7", "group_limit" => 2, "group_rate_count" => 100, "group_rate_period_ms" => 60_000, "expires_in_ms" => 1500,
                   "expires_at_ms" => 2000, "group_ordered" => false }, job.later.except("worker", "args"))
    { group_rate: 100, expires_at: 60 }.each do |name, value|
      assert_match(/\A#{name}: expected/, assert_raises(TypeError) { Kathikon::NewJob.new("w", name => value).body }.message)
    end
  end

  def test_a_key_gives_the_id_that_a_node_gives
    assert_equal "7f2c4acf5e77819aa5e025f250779b6a", Kathikon::NewJob.new("w", key: "welcome-4711").id
    job = Kathikon::NewJob.new("w")
    assert_equal job.id, job.with(queue: "q").id
    assert_equal Kathikon::NewJob.id_of("k"), job.with(queue: "q").with(key: "other").with(key: "k").id
    assert_equal Kathikon::NewJob.id_of("k"), job.with(key: "k", id: Kathikon::NewJob.id_of("k")).id
    assert_rejects(/id and key/) { job.with(id: "7" * 32).with(key: "k") }
  end

  def test_what_is_no_json_is_no_text_either
    assert_equal '{"a":[1,null,"é"]}', Kathikon.to_json({ a: [1, nil, "é"] })
    [Time.now, { 1 => 2 }, [Object.new], Float::NAN, "caf\xE9"].each { |value| assert_raises(TypeError) { Kathikon.to_json(value) } }
  end

  def perform(around: nil, told: [], args: {}, &handler)
    attempt = Kathikon::Attempt.new({ "id" => "1", "worker" => "fragile", "attempt" => 1, "args" => args })
    Fragile.define_method(:perform, &handler)
    worker = Kathikon::Worker.new(client: nil, around: around, on_error: ->(error, _) { told << error })
    Kathikon::Slots.new(worker, nil, 1).perform(Kathikon::Task.names["fragile"], attempt)
  ensure
    Fragile.remove_method(:perform)
  end

  def test_how_a_handler_ends_says_what_becomes_of_its_job
    assert_equal ["complete", { result: 3 }], perform { 3 }
    assert_equal ["complete", {}], perform { nil }
    assert_equal ["snooze", { delay_ms: 1500 }], perform { raise Kathikon::Snooze, 1.5 }
    assert_equal ["snooze", { delay_ms: 2000, throttle: "group", reason: "429" }],
                 perform { raise Kathikon::Snooze.new(2, throttle: :group, reason: 429) }
    assert_raises(ArgumentError) { Kathikon::Snooze.new(2, throttle: :task) }
    assert_equal ["fail", { reason: "busy", retry_in_ms: 2000 }], perform { raise Kathikon::Retry.new("busy", after: 2) }
    assert_equal ["fail", { reason: "no", permanent: true }], perform { raise Kathikon::Discard, "no" }
    assert_equal ["unknown", {}], perform { raise Kathikon::Unknown }
    assert_equal [true, "KeyError: gone"], perform { raise KeyError, "gone" }.last.then { |it| [it[:permanent], it[:reason].lines.first.chomp] }
    assert_match(/\AIOError: x\n  .*test_jobs.rb:\d+:in/, perform { raise IOError, "x" }.last[:reason])
    assert_match(/SystemExit/, perform { exit }.last[:reason])
  end

  def test_a_returned_enumerator_is_not_run_again_and_gets_a_specific_cause
    seen = []
    verb, fields = perform { [1, 2].lazy.map { |number| seen << number }.each_slice(2) { nil } }
    assert_equal ["complete", [1, 2]], [verb, seen]
    assert_match(/which the worker does not run/, fields[:dropped])
  end

  def test_what_is_around_a_handler_sees_its_error_and_cannot_hide_it
    seen, told = [], []
    hides = lambda do |_, &work|
      work.call
    rescue StandardError => e
      seen << e.message
    end
    assert_match(/IOError: x/, perform(around: hides, told: told) { raise IOError, "x" }.last[:reason])
    assert_equal ["x"], told.map(&:message)
    assert_equal ["x"], seen
    assert_match(/IOError: commit/, perform(around: ->(_, &work) { [work.call, raise(IOError, "commit")] }) { 1 }.last[:reason])
    assert_equal ["complete", { result: 1 }], (perform(around: ->(_, &work) { Array.new(1, &work) }) { 1 }) # which gives it an argument
    assert_match(/did not run the job/, perform(around: ->(_) {}) { 1 }.last[:reason])
  end

  def test_each_call_gets_a_copy_of_the_arguments_with_the_same_objects_from_the_hook
    mutex, seen = Mutex.new, []
    twice = ->(job, &work) { job.args.store("lock", mutex) && 2.times { work.call } }
    ending = perform(around: twice, args: { "pages" => [+"a"] }) { |pages:, lock:| (seen << [pages.first << "b", lock]) && nil }
    assert_equal [["complete", {}], [["ab", mutex]] * 2], [ending, seen]
  end

  def test_reasons_are_whole_letters
    assert_equal "caf?", Kathikon::Endings.cut("caf\xE9")
    assert_equal "é", Kathikon::Endings.cut("éé", 3)
    assert_equal "é", Kathikon::Endings.cut("\xE9".dup.force_encoding("ISO-8859-1"))
  end

  def test_a_delay_is_clamped_to_the_limits_of_the_cluster
    assert_equal ["snooze", { delay_ms: 1 }], perform { raise Kathikon::Snooze, -2 }
    assert_equal ["snooze", { delay_ms: 315_360_000_000 }], perform { raise Kathikon::Snooze, Float::INFINITY }
    assert_equal ["fail", { reason: "busy", retry_in_ms: 0 }], perform { raise Kathikon::Retry.new("busy", after: -2) }
    assert_equal 0, Kathikon::NewJob.new("w", delay: -2).body["schedule_in_ms"]
  end

  def test_a_job_whose_result_cannot_be_stored_completes_with_a_marker
    circular = [].tap { |list| list << list }
    deep = 99.times.reduce([]) { |inner, _| [inner] }
    { Time.now => /Time/, "x" * 70_000 => /70002 bytes, but the limit is 65536/, circular => /circular/, deep => /nesting/,
      { ["secret"] => 1 } => /\Athe result is not JSON: a key of class Array is not a string\z/ }.each do |value, why|
      verb, fields = perform { value }
      assert_equal ["complete", ["kathikon_dropped_result"]], [verb, fields[:result].keys]
      assert_match why, fields[:result]["kathikon_dropped_result"]
    end
    assert_equal "complete", perform { BasicObject.new }.first
  end

  def test_arguments_for_another_version_of_the_handler_are_left_to_another_worker
    assert_equal ["unknown", { reason: "cannot decode the arguments: perform has no keyword b" }], perform(args: { "a" => 1, "b" => 2 }) { |a:| a }
    assert_match(/needs the keyword a/, perform { |a:| a }.last[:reason])
    assert_equal "unknown", perform(args: [1]) { nil }.first
    assert_equal ["complete", { result: 1 }], perform(args: { "b" => 2 }) { |**all| all.size }
    assert_equal ["complete", { result: 1 }], perform(args: { "b" => 2 }) { |hash| hash.size }
    assert_equal "fail", perform { Integer("x") }.first
  end

  def test_a_reason_includes_the_causes_even_if_the_message_is_long
    reason = perform do
      Integer("seven")
    rescue ArgumentError
      raise "import failed #{"x" * 9000}"
    end.last[:reason]
    assert_match(/\ARuntimeError: import failed x+\ncaused by ArgumentError: .*seven.*\n  .*test_jobs.rb/, reason)
    remote = perform { raise Ractor::RemoteError, "thrown.", cause: IOError.new("disk") }
    assert_match(/\ARactor::RemoteError: thrown. IOError: disk\n/, remote.last[:reason])
    assert_match(/\Ano\ncaused by IOError: disk/, perform { raise Kathikon::Discard.new("no"), cause: IOError.new("disk") }.last[:reason])
  end

  def test_an_exception_that_cannot_describe_itself_still_has_a_reason
    broken = Class.new(StandardError) { def message = exit }
    assert_match(/reading the message raised SystemExit/, perform { raise broken }.last[:reason])
  end

  def define_task(name, **options) = self.class.const_set("Task#{self.class.constants.size}", Class.new).include(Kathikon::Task).task(name, **options)

  def test_a_task_needs_a_named_class_and_an_unused_name
    assert_match(/task fragile: two different handlers, .*Fragile/, assert_raises(ArgumentError) { define_task("fragile") }.message)
    assert_match(/the class has no name/, assert_raises(ArgumentError) { Class.new { include Kathikon::Task }.task("new") }.message)
    assert_match(/is not a task yet/, assert_raises(ArgumentError) { Class.new { include Kathikon::Task }.job }.message)
  end

  def test_a_task_serves_all_its_queues_until_its_class_is_reloaded
    queues = [%w[mail sms mail], %w[push]].map do |names|
      self.class.const_set(:Reloaded, Class.new).include(Kathikon::Task)
      names.each { |queue| Reloaded.task("reloaded", queue: queue) }
      self.class.send(:remove_const, :Reloaded)
      Kathikon::Worker.new(client: nil).queues & %w[mail sms push]
    end
    assert_equal [%w[mail sms], %w[push]], queues
  ensure
    Kathikon::Task.names.delete("reloaded")
  end

  def test_an_invalid_task_option_raises
    [[:time_limit, "5"], [:backoff, []], [:backoff, ["1"]], [:discard_on, "KeyError"], [:lease, "1m"], [:on_discard, :hook]].each do |name, value|
      assert_rejects(/\A#{name}/) { define_task("lax", name => value) }
    end
    refute Kathikon::Task.names.key?("lax")
  end

  def test_options_are_validated_at_startup
    assert_match(/did you mean "time_limit"/, assert_raises(ArgumentError) { define_task("invalid", time_limt: 5) }.message)
    refute Kathikon::Task.names.key?("invalid")
    assert_match(/did you mean "grace"/, assert_raises(ArgumentError) { Kathikon::Worker.new(grase: 2) }.message)
    assert_rejects(/on_error must be/) { Kathikon::Worker.new(on_error: :track) }
    assert_match(/around must be/, assert_raises(ArgumentError) { Kathikon::Worker.new(around: :wrap) }.message)
    assert_match(/did you mean "then"/, assert_raises(ArgumentError) { Kathikon.client.batch(than: nil) }.message)
  end
end
