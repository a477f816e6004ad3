# frozen_string_literal: true

require_relative "../kathikon"

module Kathikon
  module Testing
    # A recorded job. `options` has the options that it was enqueued with, such as `delay` and
    # `unique`. `state` is "available" until the job has run, and then "completed" or "discarded".
    # A job that has raised Snooze is "scheduled".
    # Like a real job, it keeps its checkpoint between calls of `perform` until it completes.
    class RecordedJob < Attempt
      attr_reader :options, :state, :error

      def initialize(body, options, recorded)
        @options, @state, @store = options, "available", Checkpoint::MemoryStore.new
        super({ "queue" => "default", "max_attempts" => 1, "tags" => [], **JSON.parse(Kathikon.to_json(body)), "attempt" => 1 }, recorded, @store)
      end

      # Returns the handler's result. Raises ResultDropped if a worker could not store that result.
      def result = Results.read(id, @result)

      # Runs the job's handler and returns its result, or nil for a dropped result. The handler's exception propagates.
      #
      # With `twice`, a job that succeeds runs again, as if its worker had died before it reported the
      # result. Attempt 2 has the same id and checkpoint. Use it to test that a handler is idempotent.
      def perform(twice: false)
        @attempt = 1
        run_unreported if twice
        @result = run_handler.last[:result]
        @state, @error = "completed", nil
        @store.write(nil)
        result unless Results.dropped?(@result)
      rescue Snooze
        @state = "scheduled"
        raise unless snooze_undid_save?
        @state, @error = "discarded", Endings::ENDLESS_SNOOZE
        raise Discard, @error
      rescue StandardError => e
        @state, @error = "discarded", Endings.reason_of(e)
        Task.find(self)&.discarded(self, e, &:call)
        raise
      ensure
        @checkpoint = Checkpoint.new(self, @store) # the next attempt may use the same step names
      end

      # Returns the job as the HTTP API lists it.
      def row = { "id" => id, "worker" => worker, "state" => state, "result" => @result, "errors" => [error && { "reason" => error }].compact }

      # A recorded job lists no earlier attempts.
      def errors = []
      def record = {}

      private

      def run_handler
        task = Task.find(self) or raise Unknown, "unknown task #{worker.inspect}; load the file that defines it"
        begin_call
        run { Endings.of_result(task.do(self)).tap { end_call }.then { |own| execution&.conclude || own } }
      end

      # Runs the first of two attempts. The second does not see what the handler changed in its arguments.
      def run_unreported
        client.deduplicate
        @max_attempts, original = [max_attempts, 2].max, Kathikon.copy(args)
        run_handler
        @attempt, @checkpoint, @args = 2, Checkpoint.new(self, @store), original
      end
    end

    # The RecordedJobs, in the order in which they were enqueued. Their arguments have been
    # converted to JSON and back, as a worker would receive them. `calls` lists all other requests,
    # such as batches, schedules and cancellations, as [method, path, body].
    class Recorded < Array
      RecordedBatch = Struct.new(:state, :body, :callback)
      FAILURES = { Unavailable => "unavailable", OutcomeUnknown => "unknown" }.freeze
      private_constant :FAILURES

      def calls = @calls ||= []

      # Runs the recorded jobs, including jobs that their handlers enqueue. For `twice`, see RecordedJob#perform.
      def run(twice: false) = each { |job| job.perform(twice: twice) }

      # Makes one more enqueue raise `error`. With Unavailable, the enqueue records nothing. With
      # OutcomeUnknown, it records its jobs first.
      #
      # After this call or a run with `twice`, the list keeps only one job for each id, as a cluster does.
      def fail_next(error)
        raise ArgumentError, "expected Kathikon::Unavailable or Kathikon::OutcomeUnknown, not #{error.inspect}" unless FAILURES.key?(error)
        failures << error
        deduplicate
      end

      # Returns the callback jobs of the recorded batches.
      def callbacks = batches.values.filter_map(&:callback)

      # Finishes the closed batches, innermost first. Runs each batch's remaining members and then
      # its callback job, if the `when` option allows. A member's exception counts as its failure.
      # If a member snoozes, its batch stays unfinished until the next call. Returns the callback
      # jobs that ran.
      def run_callbacks(twice: false) = finish(batches.keys, twice)

      # Returns the upstream Results of a recorded job, for `Kathikon.current.before`. Internal to the package.
      def before(id, partial: false)
        batch_id, = batches.find { |_, batch| batch.callback&.id == id }
        ids = find { |job| job.id == id }&.then { |job| NewJob.ids_of(job.options[:after]) } || []
        jobs = batch_id ? members(batch_id) : ids.filter_map { |other| find { |job| job.id == other } }
        page = { "kind" => ids.empty? ? "nothing" : "jobs", "gone" => [ids.size - jobs.size, 0].max, "jobs" => jobs.map(&:row) }
        page.update("kind" => "batch", "batch" => counts(batch_id)) if batch_id
        Results.new(partial) { page }
      end

      # Records the NewJobs of one enqueue and returns their outcomes, or raises the next error from `fail_next`. Internal to the client.
      def record(jobs)
        error = failures.shift
        outcomes = jobs.map { |job| add(job.body, job.options) } unless error == Unavailable
        error ? raise(error.new("the test made this enqueue fail", type: FAILURES[error])) : outcomes
      end

      # Drops the repeated jobs, now and later. Internal to the package.
      def deduplicate
        uniq! { |job| job.id || job } unless @deduplicates
        @deduplicates = true
      end

      # Records a request and returns a fake response. Internal to the client.
      def call(method, path, body, key = nil)
        is_read = method == "GET" || ([path, body] in ["/v1/jobs/retry", { dry: true }])
        raise "#{method} #{path} needs a real response; use Kathikon::Testing.node" if is_read || path == "/v1/jobs/claim"
        body = JSON.parse(Kathikon.to_json(body))
        return { "id" => body["id"], "state" => "available", "outcome" => add(body, {}) } if path == "/v1/jobs"
        return { "missing" => [], "removed" => 0 } if path.end_with?("/membership")
        calls << [method, path, body]
        return open_batch(body["id"] || NewJob.id_of(key), body) if path == "/v1/batches"
        id, verb = path.match(%r{\A/v1/batches/(\h+)/(close|cancel)\z})&.captures
        verb == "cancel" ? cancel(id) : batches[id]&.state = "closed"
        { "state" => "" }
      end

      private

      def failures = @failures ||= []
      def batches = @batches ||= {}
      def nested(id) = batches.select { |_, inner| inner.body["outer"] == id }
      def members(id) = [*self, *callbacks.reject { |job| job.state == "available" }].select { |job| job.batch == id }

      def cancel(id)
        batches[id]&.state = "failed"
        nested(id).each_key { |inner| cancel(inner) }
      end

      def add(body, options)
        job = RecordedJob.new(body, options, self)
        return "exists" if @deduplicates && job.id && any? { |other| other.id == job.id }
        push(job)
        "new"
      end

      def open_batch(id, body)
        callback = body["job"] && RecordedJob.new({ **body["job"], "id" => NewJob.new_id, "batch" => body["outer"] }, {}, self)
        batch = batches[id] ||= RecordedBatch.new("open", body, callback)
        { "id" => id, "state" => batch.state, "job_id" => batch.callback&.id }
      end

      # Finishes the given batches and the nested batches that their members open. Returns the
      # callback jobs that ran.
      def finish(ids, twice)
        ids.reverse.flat_map do |id|
          batch, known = batches[id], batches.keys
          next [] unless batch.state == "closed"
          run_members(id, twice)
          ran = finish(nested(id).keys - known, twice)
          next ran if waiting?(id)
          batch.state = outcome_of(id)
          next ran unless batch.callback && ["ended", batch.state].include?(batch.body["when"] || "succeeded")
          ran << batch.callback.tap { |job| job.perform(twice: twice) }
        end
      end

      def run_members(id, twice)
        each do |job|
          job.perform(twice: twice) if job.batch == id && %w[available scheduled].include?(job.state)
        rescue StandardError
          nil # the job has recorded its error
        end
      end

      # Returns the states of a batch's members. A nested batch counts as a job in the equivalent state.
      def states(id)
        as_job = { "closed" => "scheduled", "succeeded" => "completed", "failed" => "discarded" }
        members(id).map(&:state) + nested(id).values.filter_map { |inner| as_job[inner.state] }
      end

      def waiting?(id) = states(id).include?("scheduled")
      def counts(id) = { "state" => batches[id].state, "completed" => 0, "cancelled" => 0, "discarded" => 0, **states(id).tally }

      # A nested batch and its callback job meet a `need` once, and only if neither has failed.
      def outcome_of(id)
        need = batches[id].body["need"].to_i
        ran = nested(id).values.select { |inner| inner.callback && inner.callback.state != "available" }
        twice = ran.count { |inner| inner.state == "succeeded" || inner.callback.state == "completed" }
        counts(id)["completed"] >= (need.zero? ? states(id).size : need + twice) ? "succeeded" : "failed"
      end
    end
  end
end
