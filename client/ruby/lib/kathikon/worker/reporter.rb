# frozen_string_literal: true

require_relative "../base/retries"
require_relative "../handler/outcome"

module Kathikon
  # Reports the outcomes and the progress of a worker's jobs. Completions and releases that are ready
  # at the same time share a request. All durations are in seconds.
  class Reporter
    SENDERS = 2 # threads that call `send_outcomes`, and so the shared requests in flight
    ROWS_MAX, BYTES_MAX = 256, 1 << 20 # a request takes no more rows once it has reached either limit
    CARRY_BYTES = 1 << 14 # only a smaller request carries a claim
    SHARED_VERBS = %w[complete release].freeze
    TIMEOUT = 8.0 # for each request; one of several nodes gets half
    UPLOAD_TIMEOUT_MAX = 64.0

    # `row` is the JSON text for a bulk request, or nil if the report cannot share a request.
    Report = Struct.new(:attempt, :verb, :fields, :row)

    # The block receives the attempts whose outcome the cluster has confirmed or finally rejected.
    def initialize(transport, warnings, claimer, &on_reported)
      @transport, @warnings, @claimer, @on_reported = transport, warnings, claimer, on_reported
      @pending, @lock, @ready = [], Mutex.new, ConditionVariable.new
    end

    # Logs an attempt's outcome and queues it for sending. This method never waits.
    def add(attempt, verb, fields)
      log_outcome(attempt, verb, fields)
      enqueue([Report.new(attempt, verb, fields)])
    end

    # Logs and sends an attempt's outcome in the calling thread. Returns the job's new state, or nil.
    def send_now(attempt, verb, fields)
      log_outcome(attempt, verb, fields)
      send_single(attempt, verb, fields)
    end

    # Stops retrying, because the worker is closing its session.
    def close = @closed = true

    # Waits for outcomes, and sends those that are ready.
    def send_outcomes
      send_all(@lock.synchronize do
        @ready.wait(@lock) while @pending.empty?
        take
      end)
    end

    # Sends the waiting outcomes in an idle slot's thread if they may carry a claim, which saves two thread switches per round.
    # A sender has been woken for them too, so no outcome depends on this call.
    def send_waiting
      return unless @claimer.may_carry?
      send_all(reports = @lock.synchronize { take })
      reports = nil
    ensure
      enqueue(reports) if reports # an earlier handler has left something that killed or interrupted this thread
    end

    # Sends one job's outcome and retries until a node responds. If the cluster rejects the outcome as
    # invalid, sends a simpler one: a completion with the marker and then without a result, or else a failure.
    def report(id, token, verb, fields, refused: false)
      retrying("job #{id}", Retries.method(:resend?)) do
        @transport.call("POST", "/v1/jobs/#{id}/#{verb}", { token: token, **fields.except(:dropped) }, timeout: TIMEOUT)
      end
    rescue StandardError => e
      return if @closed
      Kathikon.log(:warn, "job #{id}: the outcome was not recorded: #{e.message}")
      return if refused || !e.is_a?(Invalid)
      marker = Endings.dropped("the cluster rejected the result with status #{e.status}")
      return report(id, token, *marker) if fields.key?(:result) && !fields[:dropped]
      failure = Endings.failed("the cluster rejected the outcome: #{e.message}", **fields.slice(:permanent, :confirm_cancel))
      report(id, token, *(verb == "complete" ? [verb, {}] : failure), refused: true)
    end

    def send_progress(attempt)
      progress = attempt.latest_progress
      return if progress.equal?(attempt.sent_progress)
      attempt.sent_progress = progress
      body = { token: attempt.token, percent: progress.first, note: progress.last }
      @transport.call("POST", "/v1/jobs/#{attempt.id}/progress", body, timeout: TIMEOUT)
    rescue StandardError => e
      Kathikon.log(:info, "job #{attempt.id}: progress was not stored: #{e.message}")
    end

    private

    # Wakes one sender for all waiting reports, because waking a thread costs more than a short job.
    def enqueue(reports)
      @lock.synchronize do
        @ready.signal if @pending.empty?
        @pending.concat(reports)
      end
    end

    # Takes the reports for one request from the queue, and returns them with their rows.
    def take
      reports, bytes = [], 0
      while reports.size < ROWS_MAX && bytes < BYTES_MAX && (report = @pending.shift)
        bytes += (report.row = row_of(report)).to_s.bytesize
        reports << report
      end
      @ready.signal unless @pending.empty?
      reports
    end

    def send_all(reports)
      groups = reports.group_by { |report| report.verb if report.row }
      groups.delete(nil)&.each { |report| send_alone(report) }
      groups.each { |verb, shared| send_shared(verb, shared, may_carry: verb == "complete" && groups.one?) }
    end

    # Returns the report's row in a bulk request, or nil. A job's last progress must precede its outcome.
    def row_of(report)
      attempt = report.attempt
      return unless SHARED_VERBS.include?(report.verb) && attempt.latest_progress.equal?(attempt.sent_progress)
      return %({"id":"#{attempt.id}","token":"#{attempt.token}"}) if report.fields.empty? # neither needs escaping
      JSON.generate({ id: attempt.id, token: attempt.token, **report.fields.except(:dropped) })
    rescue JSON::JSONError
      nil
    end

    # Sends a bulk request. A row that it does not confirm is sent alone, where its error is handled.
    def send_shared(verb, reports, may_carry:)
      texts = reports.map(&:row)
      responses = (post_with_claim(texts) if may_carry && texts.sum(&:bytesize) < CARRY_BYTES) || post_rows(verb, texts)
      confirmed, others = reports.partition.with_index { |_, position| responses[position]&.key?("state") }
      @on_reported.call(confirmed.map(&:attempt).each { |attempt| attempt.reported = true })
      others.each { |report| send_alone(report) }
    end

    # Sends completions with a claim, which only the first try carries. Returns their rows, or nil if no claim is due or the request fails.
    def post_with_claim(texts)
      response = @claimer.carry do |claim, give_back|
        tries = 0
        body = lambda do
          give_back.call if (tries += 1) > 1
          %({"jobs":[#{texts.join(",")}]#{%(,"claim":#{claim}) if tries == 1}})
        end
        @transport.call("POST", "/v1/jobs/complete", body, timeout: TIMEOUT)
      end
      response&.fetch("jobs")&.map(&:to_h)
    rescue StandardError
      nil
    end

    # Doubles the timeout for each retry of an upload, which might otherwise never pass a narrow link.
    def post_rows(verb, texts)
      Thread.pass # the claim for the freed slot goes first, because the next job waits for it
      timeout = nil
      retrying("#{texts.size} jobs", ->(error) { error.is_a?(Unavailable) || error.is_a?(OutcomeUnknown) }) do
        timeout = timeout && texts.sum(&:bytesize) > Transport::UPLOAD_BYTES ? [2 * timeout, UPLOAD_TIMEOUT_MAX].min : TIMEOUT
        @transport.call_bulk("/v1/jobs/#{verb}", timeout: timeout) { texts }.map(&:to_h)
      end
    rescue StandardError
      []
    end

    # Uses a new thread, so that a job whose outcome is rejected for a long time delays no other job.
    def send_alone(report) = Kathikon.in_thread { deliver(report) }

    def send_single(attempt, verb, fields)
      send_progress(attempt)
      response = report(attempt.id, attempt.token, verb, fields)
      attempt.reported = response.is_a?(Hash)
      state = response["state"] if attempt.reported
      Kathikon.log(:warn, "job #{attempt.id} (#{attempt.worker}) was cancelled") if state == "cancelled" && verb == "fail" && !fields[:confirm_cancel]
      state
    end

    def deliver(one)
      state = send_single(one.attempt, one.verb, one.fields.except(:change))
      change(one.attempt.id, one.fields[:change]) if one.fields[:change] && %w[scheduled retryable].include?(state)
    ensure
      @on_reported.call([one.attempt])
    end

    # Gives a waiting job another queue or priority, which the cluster does not allow while the job runs.
    def change(id, fields)
      retrying("job #{id}", Retries.method(:transient?)) { @transport.call("PATCH", "/v1/jobs/#{id}", fields, timeout: TIMEOUT) }
    rescue StandardError => e
      Kathikon.log(:warn, "job #{id} keeps its queue and priority: #{e.message}")
    end

    # Calls the block until it succeeds or raises an error that is not `temporary`.
    def retrying(subject, temporary, &request)
      Retries.with_backoff(lambda do |error|
        raise error if @closed || !error.is_a?(StandardError) || !temporary.call(error)
        @warnings.log(:report, 5, "#{subject}: cannot report the outcome yet: #{error.message}")
      end, &request)
    end

    def log_outcome(attempt, verb, fields)
      failed = verb == "fail" && !fields[:confirm_cancel]
      return unless failed || fields[:dropped] || logs_info?
      what = { "complete" => "done", "snooze" => "was snoozed", "release" => "was requeued", "fail" => "was cancelled" }[verb]
      what = "failed in attempt #{attempt.attempt} of #{attempt.max_attempts}" if failed
      text = format("job %s (%s) %s after %.2f s", attempt.id, attempt.worker, what, Kathikon.now - attempt.since)
      @warnings.log([:result, attempt.worker], 3600, "#{text}, but its result was dropped: #{fields[:dropped]}") if fields[:dropped]
      return Kathikon.log(:info, text) unless failed
      lines, fate = fields[:reason].lines(chomp: true), Endings.final?(attempt, verb, fields) ? "was discarded" : "may be retried"
      Kathikon.log(:warn, "#{text} and #{fate}: #{(lines.first(2) | lines.grep(/\Acaused by /)).join("\n")}")
    end

    def logs_info?
      Kathikon.logger.info?
    rescue StandardError
      true # a custom logger need not have this method
    end
  end
end
