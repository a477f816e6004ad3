# frozen_string_literal: true

require_relative "checkpoint"
require_relative "outcome"
require_relative "results"
require_relative "step_threads"

module Kathikon
  # Returns the Attempt that the current thread is running, or nil outside a handler.
  def self.current = Thread.current.thread_variable_get(:kathikon_attempt)

  # Runs the block and saves its result in the current job's checkpoint. If an earlier attempt has finished
  # the step, returns the saved result instead. In both cases the result has been converted to JSON
  # and back. A step whose block has seen a stop returns its result unsaved, and runs again in the next
  # attempt. If the cluster is full, the result is returned unsaved, and the next step saves it.
  #
  # Commit database writes inside the step, and give a payment an idempotency key.
  # Inside an Active Record transaction, the result is saved after the commit, so the step runs again
  # after a rollback. Pass `external: true` for work that a rollback does not undo, which is saved at
  # once. Outside a handler, the step runs and nothing is saved.
  #
  # Raises ArgumentError if this attempt has already used the name. Raises Stopped if the handler should
  # stop, unless it is cleaning up after a cancellation. A result that can never be saved raises TypeError
  # or Invalid, and any later failure of the attempt then discards the job.
  def self.step(name, external: false, &block)
    (current || Attempt.new({}, nil, Checkpoint::MemoryStore.new)).step(name, external: external, &block)
  end

  # Returns the request fields that name the running job when it adds to `batch`, or an empty Hash outside a handler.
  # The job can then add to its own closed batch, and no batch waits for a duplicate of that job. Internal to the package.
  def self.membership(batch, client)
    attempt = batch.is_a?(String) && leased_from(client)
    attempt ? { member: attempt.id, member_token: attempt.token } : {}
  end

  # Returns the header that lets the running job add work to a full cluster, or an empty Hash outside a handler.
  # Internal to the package.
  def self.lease_header(client) = leased_from(client) ? { "Kathikon-Lease" => "#{current.id}:#{current.token}" } : {}

  # Returns the running job, unless its lease is from another cluster than that of `client`. Internal to the package.
  def self.leased_from(client)
    return unless current&.token
    current if !current.client || current.client.transport.settings.cluster.same?(client.transport.settings.cluster)
  end

  # One attempt at a job, as its handler sees it. Get it with `Kathikon.current`.
  #
  # `id` is the job id, which is the same in every attempt. `worker` is the task name, `attempt`
  # counts from 1, and `token` is the lease token. `group` is nil if the job has none.
  class Attempt
    attr_reader :id, :worker, :queue, :attempt, :max_attempts, :tags, :batch, :token, :args, :group
    attr_reader :lease, :since, :latest_progress, :trace, :presumed_lost, :timed_out # internal to the engine
    attr_accessor :requested_at, :sent_progress, :prefetched, :finished, :reported, :abandoned, :failure # internal to the engine
    attr_reader :pending_stop # internal: the `stop_reason`, without counting as seen by the handler
    attr_reader :claimed, :client, :checkpoint # internal to the package
    attr_reader :hook_error # internal: the exception that the hook was handling when it called the handler
    attr_accessor :execution, :has_next_run # internal to the Active Job adapter
    attr_writer :on_progress, :on_unsavable_step, :shutdown_probe # internal to the engine

    def initialize(job, client = nil, store = Checkpoint::Store.new(self))
      @id, @worker, @queue, @attempt, @max_attempts, @tags, @batch, @token =
        job.values_at("id", "worker", "queue", "attempt", "max_attempts", "tags", "batch", "token")
      @args, @checkpoint = Kathikon.payload(job, "args"), Checkpoint.new(self, store)
      @lease, @since, @thread_groups = job["lease_ms"].to_i / 1000.0, Kathikon.now, []
      @claimed, @client, @trace, @group, @expires_at_ms = job, client, job["trace"], job["group"], job["expires_at_ms"]
      @enqueued_at_ms = job["inserted_at_ms"] || Process.clock_gettime(Process::CLOCK_REALTIME, :millisecond)
    end

    def meta = @meta ||= Kathikon.payload(@claimed, "meta")

    # Return the name of the schedule that created the job, and the Time for which it was due, or nil.
    def schedule = @claimed["schedule"]
    def occurrence = schedule && Time.at(@claimed["occurrence_ms"] / 1000r).utc

    # Returns the Time at which the job was enqueued. Internal to the Active Job adapter.
    def enqueued_at = Time.at(@enqueued_at_ms / 1000r)

    # Returns the Time after which no further attempt starts, or nil.
    def expires_at = @expires_at_ms && Time.at(@expires_at_ms / 1000r)

    # Runs a step like Kathikon.step, also in a thread that the handler has started.
    def step(name, external: false, &block) = checkpoint.step(name, external: external, &block)

    # Makes any later failure final, because a retry would repeat the step's work. Internal to the package.
    def note_unsavable_step
      @unsavable_step = true
      @on_unsavable_step&.call
    end

    def unsavable_step? = @unsavable_step # internal to the package

    # Returns whether a snooze has rolled back an unmarked save, so that the job would loop forever. Internal to the package.
    def snooze_undid_save? = checkpoint.undone_by_snooze && !stopping?

    # Prepares for a call of the handler, which a hook may repeat. Internal to the worker.
    def begin_call
      @hook_error, @stop_seen, @has_next_run = $!, false, false
      checkpoint.begin_call
    end

    # Raises Stopped if the handler has seen the stop. An Active Job with a next run loses no work. Internal to the worker.
    def end_call = (check if @stop_seen && !@has_next_run)

    # Returns a step's value and whether a stop cut the step short. Raises Stopped if the step must not start. A cancellation
    # allows cleanup only in a `rescue` or `ensure` clause, because a loop may ignore each step's error. Internal to the package.
    def guard_step(name, &work)
      return StepThreads.watch(@thread_groups, &work) if !@pending_stop || cleaning_up?
      text = "the step #{name.inspect} did not run, because the handler was asked to stop (#{@pending_stop})"
      advice = ". If the step cleans up, run it in the rescue or ensure clause"
      Kathikon.log(:warn, "job #{@id} (#{@worker}): #{text}#{advice if @pending_stop == "cancelled"}")
      check
    end

    # Returns the job's checkpoint, or nil if it has none. Even a first attempt can have one, because
    # a snooze or a shutdown keeps it.
    def load_checkpoint = checkpoint.load

    # Replaces the job's checkpoint, including its steps, with a JSON-compatible value of up to 32 KiB.
    # nil clears the checkpoint. Returns once the value is replicated, and raises Stopped if the lease
    # is lost. Inside an Active Record transaction, the value is saved after the commit. Pass `external: true`
    # for work that a rollback does not undo, which is saved at once.
    # After the time limit, the value is saved, and then Stopped is raised.
    # The options are positional, so that `save_checkpoint(page: 1)` saves a Hash.
    def save_checkpoint(value, options = {}) = checkpoint.save(value, **options).tap { check if @timed_out }

    # Returns whether the handler should finish soon. In a shutdown, this is true from the start of
    # the grace period, whereas `stop_reason` is set only near its end.
    def stopping? = @pending_stop || shutting_down? ? true : false
    def shutting_down? = @shutdown_probe&.call # internal to the package

    # Returns up to 16 of the job's latest errors as Hashes, oldest first. The cluster can shorten
    # all but the newest to 256 bytes, and keeps less while its memory is full.
    def errors = @attempt == 1 ? [] : @client.get(@id)["errors"]

    # Fetches the job from the cluster, or returns an empty Hash if the worker cannot read it. Internal to the Active Job adapter.
    def record
      @client.get(@id)
    rescue Error
      {}
    end

    # Sends a request that needs the job's lease, and raises Stopped if the lease is lost. Internal to the package.
    def request(method, route, body = nil)
      @client.transport.call(method, "/v1/jobs/#{@id}/#{route}", body)
    rescue Conflict, NotFound
      stop("lost")
      check
    end

    # Raises Stopped if the handler should stop. The stop then decides the job's outcome, even if the
    # handler rescues the exception and returns.
    def check
      raise Stopped, @pending_stop if stop_reason
    end

    # Returns nil until the handler should stop, and then "cancelled", "lost" (the lease expired), "time limit" or
    # "shutdown". Once the handler has read a reason, that stop decides the job's outcome. To finish instead, poll `stopping?`.
    def stop_reason
      reason = @pending_stop or return
      @stop_seen = true
      StepThreads.note_stop(@thread_groups)
      reason
    end

    # Reports the job's progress as a percentage and a note of up to 255 bytes. The update is sent
    # in the background on a best-effort basis, so this method neither waits for the cluster nor
    # fails.
    def progress(percent, note = "")
      percent = percent.positive? ? 100 : 0 if percent.is_a?(Numeric) && !percent.finite?
      @latest_progress = [percent.to_i.clamp(0, 100), Endings.cut(note, 255)]
      @on_progress&.call(@latest_progress)
    end

    # Returns the upstream Results: the jobs of the batch if this is a callback job, or the
    # dependencies in the `after` option. If some jobs are missing, iterating raises ResultsGone
    # unless `partial` is true.
    def before(partial: false)
      @client ? @client.before(@id, partial: partial) : raise("before needs a cluster; use Kathikon::Testing.node")
    end

    # Asks the handler to stop. "lost" overrides any earlier reason, because the cluster no longer
    # accepts this attempt's outcome. If the loss is only presumed, the cluster may still accept a completion.
    # `presumed` is internal.
    def stop(reason, presumed: false)
      @presumed_lost = presumed if reason == "lost"
      @timed_out = true if reason == "time limit"
      @abandoned = true if !presumed && ["lost", "time limit"].include?(reason)
      @pending_stop = reason if @pending_stop.nil? || reason == "lost"
    end

    def run(&work)
      before = Kathikon.current
      Thread.current.thread_variable_set(:kathikon_attempt, self)
      StepThreads.watch(@thread_groups, &work).first
    ensure
      Thread.current.thread_variable_set(:kathikon_attempt, before)
    end

    private

    # Returns whether the calling fiber is handling a cancellation from the handler's current call, and the lease still holds.
    def cleaning_up? = @pending_stop == "cancelled" && !@abandoned && Endings.chain_of($!).take_while { |one| !one.equal?(@hook_error) }.any?(Stopped)
  end
end
