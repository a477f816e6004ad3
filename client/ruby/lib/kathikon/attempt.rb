# frozen_string_literal: true

require_relative "outcome"
require_relative "results"

module Kathikon
  # Returns the Attempt that the current thread is running, or nil outside a handler.
  def self.current = Thread.current.thread_variable_get(:kathikon_attempt)

  # Returns the request fields that let the running job add to `batch`, even if that batch is closed.
  # Returns an empty Hash unless the running job is a member of the batch.
  def self.membership(batch)
    attempt = current
    attempt&.token && batch.is_a?(String) && batch.delete("-") == attempt.batch ? { member: attempt.id, member_token: attempt.token } : {}
  end

  # One attempt at a job, as its handler sees it. Get it with `Kathikon.current`.
  #
  # `id` is the job id, which is the same in every attempt. `worker` is the task name, `attempt`
  # counts from 1, and `token` is the lease token. `stop_reason` is nil until the handler should
  # stop. It then becomes "cancelled", "lost" (the lease expired), "time limit" or "shutdown".
  class Attempt
    attr_reader :id, :worker, :queue, :attempt, :max_attempts, :tags, :batch, :token, :args, :meta, :stop_reason, :enqueued_at
    attr_reader :lease, :since, :latest_progress, :trace # internal to the engine
    attr_accessor :limit_at, :sent_progress
    attr_writer :on_progress, :shutdown_probe

    def initialize(job, client = nil)
      @id, @worker, @queue, @attempt, @max_attempts, @tags, @batch, @token =
        job.values_at("id", "worker", "queue", "attempt", "max_attempts", "tags", "batch", "token")
      @args, @meta = Kathikon.payload(job, "args"), Kathikon.payload(job, "meta")
      @lease, @since = job["lease_ms"].to_i / 1000.0, Kathikon.now
      @client, @trace, @enqueued_at = client, job["trace"], job["inserted_at_ms"] ? Time.at(job["inserted_at_ms"] / 1000r) : Time.now
    end

    # Returns whether the handler should finish soon. In a shutdown, this is true from the start of
    # the grace period, whereas `stop_reason` is set only near its end.
    def stopping? = @stop_reason || @shutdown_probe&.call ? true : false

    # Returns the job's last 16 errors as Hashes, oldest first.
    def errors = @attempt == 1 ? [] : @client.get(@id)["errors"]

    # Raises Stopped if the handler should stop. The handler may clean up, but should let the
    # exception propagate.
    def check = @stop_reason && raise(Stopped, @stop_reason)

    # Reports the job's progress as a percentage and a note of up to 255 bytes. The update is sent
    # in the background on a best-effort basis, so this method neither waits for the cluster nor
    # fails.
    def progress(percent, note = "")
      @latest_progress = [percent.to_i, Endings.cut(note, 255)]
      @on_progress&.call(@latest_progress)
    end

    # Returns the upstream Results: the jobs of the batch if this is a callback job, or the
    # dependencies in the `after` option. If some jobs are missing, iterating raises ResultsGone
    # unless `partial` is true.
    def before(partial: false)
      @client ? @client.before(@id, partial: partial) : raise("before needs a cluster; use Kathikon::Testing.node")
    end

    # Asks the handler to stop. "lost" overrides any earlier reason, because the cluster no longer
    # accepts this attempt's outcome.
    def stop(reason)
      @stop_reason = reason if @stop_reason.nil? || reason == "lost"
    end

    def run
      before = Kathikon.current
      Thread.current.thread_variable_set(:kathikon_attempt, self)
      yield
    ensure
      Thread.current.thread_variable_set(:kathikon_attempt, before)
    end
  end
end
