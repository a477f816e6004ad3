# frozen_string_literal: true

require_relative "../transport/waits"
require_relative "batch"
require_relative "management"
require_relative "producer"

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
  # - `spool`: a directory that `kathikon relay --spool` serves (KATHIKON_SPOOL). If the cluster is
  #   unreachable or full, new jobs are written there. Batch members are never spooled.
  class Client
    include Management

    OPTIONS = %i[url timeout token token_file tls_ca tls_cert tls_key spool environment].freeze
    ENDED = %w[completed cancelled discarded succeeded failed].freeze # final states of jobs and batches

    attr_reader :transport

    def initialize(url = nil, **settings)
      Settings.check_options(settings, OPTIONS, "client")
      @transport = Transport.new(resolved = Settings.new(url: url, **settings))
      @producer = Producer.new(self, resolved.spool && Spool.new(resolved.spool, settings[:spool] ? "spool" : "KATHIKON_SPOOL"))
    end

    def inspect = "#<#{self.class} #{@transport.settings.nodes.join(",")}>"

    # Closes idle connections. The client reconnects when needed.
    def close = @transport.close

    # Enqueues a job and returns a Job once a majority of nodes have written it to disk, or once it
    # is in the spool. Pass a NewJob, an Active Job, or a task name and a Hash of arguments in braces.
    # The options are those of NewJob. After OutcomeUnknown, enqueue `error.job` again, which never
    # creates a second job.
    def enqueue(job, args = {}, **options) = @producer.enqueue(NewJob.from(job, args, **options))

    # Enqueues any number of NewJobs, up to 1,000 per request, and returns a Made summary. If the
    # cluster rejects a job, the other jobs in that request are still stored. This method then
    # raises an error that names the rejected job, and sends no further requests. An optional block
    # receives each NewJob that was stored or spooled and its id, even if the call then raises.
    def enqueue_many(jobs, &on_stored) = @producer.enqueue_many(Settings.responding(jobs, :lazy, "jobs", "an Enumerable"), &on_stored)

    # Returns the full record of a job as a Hash. Raises NotFound if the job does not exist.
    def get(id) = @transport.call("GET", path(:jobs, id))

    # Waits for a job to complete and returns its handler's result. Raises the errors of `wait`, and
    # ResultDropped if the result was too large or not JSON.
    def result(id, timeout: nil, spooled: false)
      job = completed(id, timeout, spooled)
      Results.read(job["id"], Kathikon.payload(job, "result"))
    end

    # Waits for a job to complete and returns nil. Raises JobFailed if the job was discarded or
    # cancelled, and NotYet after `timeout` seconds. By default it waits indefinitely. With `spooled: true`,
    # it also waits for the job to reach the cluster. If an Active Job continues as a new job, it waits for the new job.
    def wait(id, timeout: nil, spooled: false) = completed(id, timeout, spooled) && nil

    # Cancels a job, or asks its worker to stop it if it is running. Raises Conflict if the job has
    # already finished. If an Active Job has continued as a new job, cancels the new job.
    def cancel(id)
      @transport.call("POST", path(:jobs, id, :cancel), { request: true })
    rescue Conflict
      (id = successor_of(id)) ? retry : raise
    end

    # Retries a failed or cancelled job immediately. Returns the number of stopped
    # jobs that this resumes directly.
    def retry(id) = @transport.call("POST", path(:jobs, id, :retry))["resumed"].to_i

    # Deletes a finished job. Deleting a job that does not exist is not an error.
    def delete(id) = delete_path(path(:jobs, id))

    # Creates or updates the named schedule, which enqueues `job` at the times given by a cron
    # expression such as "0 6 * * *". Options:
    #
    # - `zone`: a time zone such as "Asia/Tokyo". The default is UTC.
    # - `missed`: how to handle runs missed during an outage: "skip", "once" (default) or "all".
    # - `skip_overlap`: if true, skips a run while the previous job is unfinished.
    def schedule(name, cron, job, **options)
      @transport.call("PUT", path(:schedules, name), schedule_body(cron: cron, **options, job: job))
    end

    # Opens a batch and returns it. With a block, the batch is closed when the block returns, or
    # cancelled if the block raises. A `return`, `break` or `throw` raises LocalJumpError.
    # Without a block, call Batch#close yourself. Options:
    #
    # - `then`: a NewJob or Active Job to run as the callback job after the batch has succeeded.
    # - `when`: "failed" or "ended", to run the callback job after a failure or after either outcome.
    # - `if_failed`: "wait" keeps the batch unfinished so that failed jobs can be retried.
    # - `need`: the number of jobs that must complete for the batch to succeed. The default is all.
    # - `key`: an idempotency key, which makes it safe to run the same code again. Jobs without a key
    #   or id are then recognized by their position, and an exception leaves the batch open. Start from
    #   the beginning, without steps or checkpoints, and stop early only by raising an exception.
    # - `duplicates`: by default, the batch waits for the job that holds a member's unique key.
    #   "error" raises Conflict.
    # - `outer`: the parent batch or its id.
    # - `note`: a description for operators.
    #
    # Example:
    #
    #     client.batch(then: Publish.job) { |batch| batch.enqueue_many(paths.map { |path| Resize.job(path: path) }) }
    def batch(**options, &block)
      batch = Batch.new(self, **options)
      block ? batch.fill(&block) : batch
    end

    # Returns a batch's current record, as Batch#wait does. Raises NotFound if the batch does not exist.
    def get_batch(id) = @transport.call("GET", path(:batches, id))

    # Returns the upstream Results of a job. In a handler, use `Kathikon.current.before` instead.
    def before(id, partial: false) = Results.fetch(@transport, path(:jobs, id, :before), partial)

    # Calls any route of the HTTP API and returns the parsed response. The timeout, retries and
    # errors are the same as for other methods. Every node lists the routes at `/openapi.yaml`. The
    # caller must percent-encode the segments of `path`.
    def request(method, path, body = nil, query: {})
      @transport.call(method, path, body, query: query, headers: method == "POST" ? { "Idempotency-Key" => NewJob.new_id } : {})
    end

    # Returns the record of a job or batch once it has finished, or its current record after
    # `timeout` seconds.
    def wait_until_finished(path, timeout) = wait_until(path, deadline(timeout))

    private

    def path(*segments) = "/v1/#{segments.map { |segment| URI.encode_www_form_component(segment) }.join("/")}"
    def deadline(timeout) = Kathikon.now + (timeout ? Settings.delay_ms(timeout, "timeout") / 1000.0 : Float::INFINITY)

    def cause_of_wait(job) = (error = job["errors"]&.last) ? "last error: #{error["reason"][/.*/]}" : "see `kathikon show #{job["id"]}`"

    def wait_until(path, limit) = Waits.poll(@transport, path, limit) { |found| ENDED.include?(found["state"]) }

    # Returns the record of a job once the job has completed.
    def completed(id, timeout, spooled)
      limit = deadline(timeout)
      wait_until_relayed(id, limit) if spooled
      job = wait_until(path(:jobs, id), limit)
      job = wait_until(path(:jobs, id), limit) while (id = Results.successor(job))
      return job if job["state"] == "completed"
      raise NotYet, "job #{job["id"]} has not finished yet: it is #{job["state"]}; #{cause_of_wait(job)}" unless ENDED.include?(job["state"])
      raise JobFailed.new(["job #{job["id"]} was #{job["state"]}", job["errors"].last&.fetch("reason")].compact.join(": "), job: job)
    end

    def wait_until_relayed(id, limit)
      Waits.short_poll(@transport, path(:jobs, id))
    rescue NotFound, Unavailable => e
      raise NotYet, "job #{id} has not reached the cluster yet: #{e.message}" if Kathikon.now >= limit
      sleep((limit - Kathikon.now).clamp(0.0, Producer::PROBE_INTERVAL))
      retry
    end

    def delete_path(path)
      @transport.call("DELETE", path)
    rescue NotFound
      nil # an earlier try of this request may have deleted the object
    end

    def successor_of(id)
      Results.successor(get(id))
    rescue NotFound, Refused
      nil
    end
  end
end
