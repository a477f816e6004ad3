# frozen_string_literal: true

require "monitor"
require_relative "../handler/attempt"
require_relative "job"

module Kathikon
  # A group of jobs that are tracked together. Create one with Client#batch.
  class Batch
    OPTIONS = %i[then when if_failed note need key duplicates outer].freeze
    CANCELLED = (1 << 32) - 1 # the `need` of a cancelled batch

    # Returns the batch whose block is running, or nil.
    def self.current = Thread.current[:kathikon_batch]

    # `callback_id` is the id that the callback job will have, or nil if the batch has none.
    attr_reader :id, :key, :callback_id

    def initialize(client, **options)
      Settings.check_options(options, OPTIONS, "batch")
      @client, @key, @duplicates, @lock, @position = client, options[:key], options[:duplicates] || "warn", Monitor.new, -1
      raise ArgumentError, %(duplicates must be "warn" or "error", not #{@duplicates.inspect}) unless %w[warn error].include?(@duplicates.to_s)
      @member_keys = {} # maps the id that the application knows to the key that replaced it
      found = create(options)
      @id, @callback_id, @filled = found["id"], found["job_id"], @key && found["state"] != "open"
      @unknown, @unique_keys = 0, {} # for a refill: the number of jobs that the batch lacks, and the keys so far
      return unless @key && found["need"] == CANCELLED
      raise Conflict.new("batch #{@id} (key #{@key.inspect}) was cancelled; use another key to start again", type: "state", status: 409)
    end

    def inspect = "#<#{self.class} #{@id}>"

    # Returns the id and `callback_id`, such as for `render json: batch`.
    def as_json(options = nil) = JSON.parse(to_json(options))
    def to_json(...) = { "id" => @id, "callback_id" => @callback_id }.to_json(...)

    # Works like Client#enqueue, but adds the job to this batch. The same applies to `enqueue_many`.
    def enqueue(job, args = {}, **options)
      job = member(job, args, **options)
      return Job.new(check_members([job]).first.id, "", "exists", @client) if @filled
      @client.enqueue(job).tap { |stored| reject_duplicate(stored.holder) if stored.outcome == "duplicate" }
    end

    def enqueue_many(jobs, &on_stored)
      members = Settings.responding(jobs, :lazy, "jobs", "an Enumerable").lazy.map { |job| member(job) }
      checked = members.each_slice(Results::PAGE).flat_map { |page| check_members(page) }
      return Made.new(0, checked.map { |job| on_stored&.call(job, job.id) }.count, {}) if @filled
      @client.enqueue_many(members, &on_stored).tap { |made| reject_duplicate(made.duplicates.values.first) if made.duplicates.any? }
    end

    # Works like Client#batch, but opens the batch as a member of this one.
    def batch(key: nil, **options, &block) = @client.batch(**options, outer: @id, key: key || (@key && next_key), &block)

    # Returns the NewJob that `enqueue` sends. Internal to the package.
    def member(job, args = {}, **options)
      raise ArgumentError, "the option batch names another batch than #{@id}" if options[:batch] && options[:batch] != @id
      new = NewJob.from(job, args, repeatable: !@key.nil?, **options).with(batch: @id)
      return new unless @key
      new = new.with(after: NewJob.ids_of(new.options[:after]).map { |id| stored_id(id) }) if new.options[:after]
      new.random_id? ? new.with(key: key_for(job)) : new
    end

    # Returns the record of a member. Internal to the package.
    def stored_member(id) = @client.get(id)

    # Yields this batch and then closes it. Internal to the client.
    def fill
      outer, Thread.current[:kathikon_batch] = Batch.current, self
      yield self
    rescue Exception
      has_ended = true
      abandon unless @key
      raise
    else
      has_ended = true
      tap(&:close)
    ensure
      Thread.current[:kathikon_batch] = outer
      reject_early_exit unless has_ended || Thread.current.status == "aborting"
    end

    # Closes the batch to new jobs. The batch finishes when all its jobs have finished.
    def close = call("POST", "/v1/batches/#{@id}/close")

    # Cancels the batch's unfinished jobs and asks workers to stop the running ones. The callback
    # job does not run.
    def cancel = call("POST", "/v1/batches/#{@id}/cancel")

    # Cancels the batch after an exception. A failure to cancel is only logged, so that it does not
    # hide the original exception.
    def abandon
      cancel
    rescue Error => e
      Kathikon.log(:warn, "cannot cancel batch #{@id}, so it stays open: #{e.message}")
    end

    # Waits until the batch is closed and all its jobs have finished. Returns a Hash with the
    # "state" ("succeeded" or "failed") and the counts "members", "completed", "cancelled" and
    # "discarded". Raises NotYet after `timeout` seconds. By default it waits indefinitely.
    def wait(timeout: nil)
      found = @client.wait_until_finished("/v1/batches/#{@id}", timeout)
      return found if Client::ENDED.include?(found["state"])
      raise NotYet, "batch #{@id} has not finished yet: it is #{found["state"]}, and #{found["completed"]} of #{found["members"]} " \
                    "jobs are completed; see `kathikon batch show #{@id}`"
    end

    # Returns the current Results of the batch's jobs in enqueue order, without waiting for them to
    # finish. If some jobs are missing, iterating raises ResultsGone unless `partial` is true.
    def results(partial: false) = Results.fetch(@client.transport, "/v1/batches/#{@id}/results", partial)

    private

    def call(...) = @client.transport.call(...)
    def next_key = "batch:#{@id}:#{@lock.synchronize { @position += 1 }}"

    # A timeout that throws looks the same as `return`, so the batch may be incomplete and must not close.
    def reject_early_exit
      abandon unless @key
      raise LocalJumpError, "the block of batch #{@id} was left early; use `next` instead of `return`, `break` or `throw`, " \
                            "and pass an exception class to Timeout.timeout"
    end

    # Returns the jobs. Raises Conflict if the closed batch lacks more of them than it has removed members.
    def check_members(jobs)
      found = call("POST", "/v1/batches/#{@id}/membership", { jobs: jobs.map(&:id) })
      jobs.each_with_index do |job, at|
        key = job.options[:unique] && [job.worker, job.options[:unique]]
        is_skipped = key && (found["skipped"] || @unique_keys[key])
        if found["missing"].include?(at) && !is_skipped && @lock.synchronize { @unknown += 1 } > found["removed"]
          message = "batch #{@id} was closed without job #{job.id} (#{job.worker}); enqueue it with another batch key"
          raise Conflict.new(message, type: "state", status: 409)
        end
        @unique_keys[key] = true if key
      end
    end

    # Returns the key for a member with a random id. A NewJob that is sent again keeps its position.
    # An Active Job gets a new position, because Rails runs a job object once for each enqueue.
    def key_for(job)
      @lock.synchronize do
        next @member_keys[job.id] ||= next_key if job.is_a?(NewJob)
        job.respond_to?(:job_id) ? @member_keys[job.job_id.delete("-")] = next_key : next_key
      end
    end

    # Returns the id under which a dependency is stored, which differs if this batch gave it a key.
    def stored_id(id) = (key = @lock.synchronize { @member_keys[id.delete("-")] }) ? NewJob.id_of(key) : id

    # Opens the batch in the cluster, or finds the batch that has the key. Returns its record.
    def create(options)
      outer = options[:outer].is_a?(Batch) ? options[:outer].id : options[:outer]
      callback = options[:then] && NewJob.template(NewJob.from(options[:then], repeatable: @key ? true : :except_traces), @client)
      body = { id: (NewJob.new_id unless @key), **options.slice(:when, :if_failed, :note, :need), outer: outer,
               job: callback, **Kathikon.membership(outer, @client) }
      call("POST", "/v1/batches", body.compact, headers: { "Idempotency-Key" => (header_key if @key), **Kathikon.lease_header(@client) }.compact)
    end

    def header_key
      return @key if @key.is_a?(String) && @key.bytesize.between?(1, 255) && @key == @key.strip && !@key.match?(/[[:cntrl:]]/)
      raise ArgumentError, "key must be a String of 1 to 255 bytes without control characters or surrounding spaces, not #{@key.inspect}"
    end

    def reject_duplicate(holder)
      return unless @duplicates.to_s == "error"
      raise Conflict.new("a job of batch #{@id} is a duplicate, because job #{holder} already holds its unique key",
                         type: "duplicate", status: 409, holder: holder)
    end
  end
end
