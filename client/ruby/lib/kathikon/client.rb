# frozen_string_literal: true

require_relative "job"
require_relative "results"
require_relative "transport"

module Kathikon
  # A client for a Kathikon cluster. It is thread-safe and remains usable after a fork. Each call
  # retries across the nodes until one responds or the timeout expires. A failed call raises a
  # subclass of Kathikon::Error.
  #
  # An omitted setting is read from the environment variable in parentheses:
  #
  # - `url`: comma-separated HTTP addresses of the nodes (KATHIKON_URL). The default is derived from
  #   KATHIKON_NODES, or is http://127.0.0.1:7680.
  # - `timeout`: seconds allowed for each call, including retries (KATHIKON_TIMEOUT). The default is
  #   10.
  # - `token`: the access token (KATHIKON_TOKEN).
  # - `token_file`: a file with the access token, read on each request (KATHIKON_TOKEN_FILE).
  # - `tls_ca`, `tls_cert`, `tls_key`: PEM files (KATHIKON_TLS_CA, KATHIKON_TLS_CERT,
  #   KATHIKON_TLS_KEY).
  class Client
    GROUP = 1000 # jobs per bulk request
    GROUP_BYTES = 4 << 20
    ENDED = %w[completed cancelled discarded succeeded failed].freeze # final states of jobs and batches
    WAIT = 5.0 # long-poll time in seconds; a hung node delays a call by at most this plus 4 s

    attr_reader :transport

    def initialize(url = nil, **settings)
      @transport = Transport.new(Settings.new(url: url, **settings))
    end

    # Closes idle connections. The client reconnects when needed.
    def close = @transport.close

    # Enqueues a job and returns a Job once a majority of nodes have written it to disk. Pass either
    # a NewJob, or a task name, a Hash of arguments in braces and the options of NewJob. After
    # OutcomeUnknown, enqueue `error.job` again, which never creates a second job.
    def enqueue(job, args = {}, **options)
      job = NewJob.new(job, args, **options) unless job.is_a?(NewJob)
      Job.new(*@transport.call("POST", "/v1/jobs", job.body).values_at("id", "state", "outcome"), self)
    rescue Conflict => e
      e.type == "duplicate" && e.holder ? Job.new(e.holder, "", "duplicate", self) : raise
    rescue OutcomeUnknown => e
      e.job = job
      raise
    end

    # Enqueues any number of NewJobs, up to 1,000 per request, and returns a Made summary. If the
    # cluster rejects a job, the other jobs in that request are still stored. This method then
    # raises an error that names the rejected job, and sends no further requests.
    def enqueue_many(jobs)
      made = Made.new(0, 0, {})
      groups(jobs).each do |pairs|
        group, lines = pairs.transpose
        response = @transport.call("POST", "/v1/jobs", lines.join, headers: { "Content-Type" => "application/x-ndjson" })
        made.new += response["new"]
        made.exists += response["exists"]
        response["errors"].each do |problem|
          job = group[problem["line"] - 1]
          next made.duplicates[job.id] = problem["holder"] if problem["type"] == "urn:kathikon:duplicate" && problem["holder"]
          raise Kathikon.error_for(problem["status"], { **problem, "detail" => "job #{job.id} (#{job.worker}): #{problem["detail"]}" })
        end
      rescue OutcomeUnknown => e
        e.job = group
        raise
      end
      made
    end

    # Returns the full record of a job as a Hash. Raises NotFound if the job does not exist.
    def get(id) = @transport.call("GET", path(:jobs, id))

    # Waits for a job to finish and returns its handler's result. Raises JobFailed if the job was
    # discarded or cancelled, and NotYet after `timeout` seconds. By default it waits indefinitely.
    def result(id, timeout: nil)
      job = wait_until_finished(path(:jobs, id), timeout)
      return Kathikon.payload(job, "result") if job["state"] == "completed"
      raise NotYet, "job #{id} has not finished yet: it is #{job["state"]}" unless ENDED.include?(job["state"])
      raise JobFailed.new(["job #{id} was #{job["state"]}", job["errors"].last&.fetch("reason")].compact.join(": "), job: job)
    end

    # Cancels a job, or asks its worker to stop it if it is running. Raises Conflict if the job has
    # already finished.
    def cancel(id) = @transport.call("POST", path(:jobs, id, :cancel), { request: true })

    # Makes a failed or cancelled job available to run again immediately.
    def retry(id) = @transport.call("POST", path(:jobs, id, :retry))

    # Deletes a finished job. Deleting a job that does not exist is not an error.
    def delete(id)
      @transport.call("DELETE", path(:jobs, id))
    rescue NotFound
      nil # an earlier try of this request may have deleted the job
    end

    # Creates or updates the named schedule, which enqueues `job` at the times given by a cron
    # expression such as "0 6 * * *". Options:
    #
    # - `zone`: a time zone such as "Asia/Tokyo". The default is UTC.
    # - `missed`: how to handle runs missed during an outage: "skip", "once" (default) or "all".
    # - `skip_overlap`: if true, skips a run while the previous job is unfinished.
    def schedule(name, cron, job, **options)
      @transport.call("PUT", path(:schedules, name), { cron: cron, **options, job: job.later })
    end

    # Opens a batch and returns it. With a block, the batch is closed when the block returns, or
    # cancelled if the block raises. Without a block, call Batch#close yourself. Options:
    #
    # - `then`: a NewJob to run as the callback job after all jobs finish, even if some failed.
    # - `when`: "succeeded" or "failed", to run the callback job only in that case.
    # - `if_failed`: "wait" keeps the batch unfinished so that failed jobs can be retried.
    # - `note`: a description for operators.
    #
    # Example:
    #
    #     client.batch(then: Publish.job) { |batch| batch.enqueue_many(paths.map { |path| Resize.job(path: path) }) }
    def batch(**options)
      batch = Batch.new(self, **options)
      return batch unless block_given?
      begin
        yield batch
      rescue Exception
        batch.abandon
        raise
      end
      batch.tap(&:close)
    end

    # Returns the upstream Results of a job. In a handler, use `Kathikon.current.before` instead.
    def before(id, partial: false)
      Results.new(partial) do |cursor|
        @transport.call("GET", path(:jobs, id, :before), query: { limit: Results::PAGE, cursor: cursor }.compact)
      end
    end

    # Calls any route of the HTTP API and returns the parsed response. The timeout, retries and
    # errors are the same as for other methods. Every node lists the routes at `/openapi.yaml`. The
    # caller must percent-encode the segments of `path`.
    def request(method, path, body = nil, query: {})
      @transport.call(method, path, body, query: query, headers: method == "POST" ? { "Idempotency-Key" => NewJob.new_id } : {})
    end

    # Returns the record of a job or batch once it has finished, or its current record after
    # `timeout` seconds.
    def wait_until_finished(path, timeout)
      limit = Kathikon.now + (timeout ? Settings.seconds(timeout, "timeout") : Float::INFINITY)
      loop do
        found = @transport.call("GET", path, wait: (limit - Kathikon.now).clamp(0.0, WAIT))
        return found if ENDED.include?(found["state"]) || Kathikon.now >= limit
      end
    end

    private

    def path(*segments) = "/v1/#{segments.map { |segment| URI.encode_www_form_component(segment) }.join("/")}"

    # Splits jobs into groups of [job, JSON line] pairs that each fit in one request.
    def groups(jobs)
      count = bytes = 0
      jobs.lazy.map { |job| [job, "#{Kathikon.to_json(job.body)}\n"] }.slice_before do |_, line|
        count, bytes = count + 1, bytes + line.bytesize
        count, bytes = 1, line.bytesize if count > GROUP || bytes > GROUP_BYTES
      end
    end
  end

  # A group of jobs that are tracked together. Create one with Client#batch.
  class Batch
    attr_reader :id

    def initialize(client, **options)
      unknown = options.keys - %i[then when if_failed note]
      raise ArgumentError, "unknown batch option: #{unknown.join(", ")}" if unknown.any?
      @client, @id = client, NewJob.new_id
      follower = options.delete(:then)
      call("POST", "/v1/batches", { id: @id, **options, job: follower&.later }.compact)
    end

    # Works like Client#enqueue, but adds the job to this batch. The same applies to `enqueue_many`.
    def enqueue(job, args = {}, **options)
      job = NewJob.new(job, args, **options) unless job.is_a?(NewJob)
      @client.enqueue(job.with(batch: @id))
    end

    def enqueue_many(jobs) = @client.enqueue_many(jobs.lazy.map { |job| job.with(batch: @id) })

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
      Kathikon.logger.warn("cannot cancel batch #{@id}, so it stays open: #{e.message}")
    end

    # Waits until the batch is closed and all its jobs have finished. Returns a Hash with the
    # "state" ("succeeded" or "failed") and the counts "members", "completed", "cancelled" and
    # "discarded". Raises NotYet after `timeout` seconds. By default it waits indefinitely.
    def wait(timeout: nil)
      found = @client.wait_until_finished("/v1/batches/#{@id}", timeout)
      return found if Client::ENDED.include?(found["state"])
      raise NotYet, "batch #{@id} has not finished yet: it is #{found["state"]}, and #{found["completed"]} of #{found["members"]} jobs are completed"
    end

    # Returns the current Results of the batch's jobs, without waiting for them to finish. If some
    # jobs are missing, iterating raises ResultsGone unless `partial` is true.
    def results(partial: false)
      left = nil
      Results.new(partial) do |cursor|
        batch = call("GET", "/v1/batches/#{@id}") unless cursor
        page = call("GET", "/v1/jobs", query: { batch: @id, whole: true, limit: Results::PAGE, cursor: cursor }.compact)
        left = (batch ? batch["members"] : left) - page["jobs"].size
        missing = page["cursor"] || left <= 0 ? 0 : [left - batches_inside, 0].max
        { "batch" => batch, "gone" => missing, **page }
      end
    end

    private

    def call(...) = @client.transport.call(...)

    # Counts nested batches, which are members of this batch but do not appear in the job list.
    def batches_inside(cursor = nil)
      page = call("GET", "/v1/batches", query: { limit: Results::PAGE, cursor: cursor }.compact)
      page["batches"].count { |batch| batch["outer"] == @id } + (page["cursor"] ? batches_inside(page["cursor"]) : 0)
    end
  end
end
