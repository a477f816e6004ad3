# frozen_string_literal: true

require "monitor"
require "openssl" # net/http autoloads this on its first error, which could be an interrupted claim
require_relative "attempt"
require_relative "claim_queues"
require_relative "keeper"
require_relative "task"

module Kathikon
  # The core of a worker. It claims jobs, runs them and reports their outcomes. One lock guards the
  # table of jobs that the worker holds. Each heartbeat response is reconciled with that table in
  # both directions, so neither the worker nor the cluster can lose track of a job.
  #
  # `forever` and `work_on` are the top frames of their threads, so they rescue every exception. All
  # durations are in seconds.
  class Engine
    WAIT = 1.5 # long-poll time of a claim, and its response timeout, so a hung node costs 3 s
    SILENCE = 4.0 # timeout for all other requests
    BEAT = 20.0 # longest interval between heartbeats
    PAUSE, PAUSE_MAX = 0.1, 5.0 # delay after a failed iteration; doubles up to the maximum
    PATIENCE = 60.0 # a standalone worker exits after being rejected for this long
    AGAIN = 10.0 # snooze time for a job with an unknown task name
    GIVE_UP = 600.0 # fail such jobs after this long; until then, a deploy may add the handler
    TO_TIDY_UP = 2.0 # final part of the grace period, after handlers are asked to stop
    LAST_WORD = 1.0 # how long to wait for the cluster at exit
    SOON = 0.5 # interval of progress updates, and the time that handlers get in a forced shutdown

    class Cut < Exception; end # interrupts a claim that is long-polling

    attr_reader :error # the error that made the worker stop, if any

    # An `embedded` worker runs inside a larger program, so it keeps running even if the cluster
    # rejects it.
    def initialize(worker, embedded)
      @worker, @embedded, settings = worker, embedded, worker.client.transport.settings
      @secret = settings.secret.kept
      @transport, @beside = Transport.new(settings, @secret), Beside.new(settings)
      @who = { name: Ends.cut(worker.name, 64), host: Ends.cut(Socket.gethostname, 64), pid: Process.pid }
      @queues = ClaimQueues.new(worker.queues, worker.optional_queues)
      @lock = Monitor.new
      @changed = @lock.new_cond
      @held, @strange, @unknown, @warned, @groups, @hung = {}, {}, {}, {}, [], []
      @busy, @careful, @heard_at, @every = 0, 0, 0.0, BEAT
    end

    # ---- Startup and shutdown ----

    def run
      log.info("works on #{@queues.to_a.join(", ")}, #{@worker.concurrency} at once")
      turns = %i[claim listen tell_progress].map { |turn| Thread.new { Thread.handle_interrupt(Cut => :never) { forever(turn) } } }
      @claimer = turns.first
      wait { @stopping }
      quiet
      let_end
      left = change { @held.size.tap { @ended = @held.clear } }
      turns.each(&:kill).each { |turn| turn.join(LAST_WORD) }
      say_goodbye
      log.info("ended; #{left} jobs go back")
    end

    def stop(at_once: false) = change { @stopping, @at_once = true, @at_once || at_once }

    def quiet
      change { @quiet = true }
      cut
    end

    # Registers the child with the watchdog while the block runs, so that the child is killed if the
    # worker crashes.
    def with_process(child)
      change { @groups += [child.pid] }
      tell
      yield
    ensure
      change { @groups -= [child.pid] }
      tell
    end

    private

    def log = Kathikon.logger
    def change = @lock.synchronize { yield.tap { @changed.broadcast } }
    def cut = @claimer&.raise(Cut)
    def ask(method, path, body = nil, timeout: SILENCE, wait: 0.0) = @transport.call(method, path, body, timeout: timeout, wait: wait)

    def tell_people(error, attempt = nil) = Thread.new { @worker.tell(error, attempt) } # the callback may be slow

    def wait(seconds = Float::INFINITY)
      limit = Kathikon.now + seconds
      @lock.synchronize { @changed.wait([limit - Kathikon.now, 3600].min) until yield || Kathikon.now >= limit }
    end

    def let_end
      log.info("ends; #{@held.size} jobs have #{@worker.grace} s") if @held.any?
      to_tidy_up = [TO_TIDY_UP, @worker.grace / 2].min
      wait(@worker.grace - to_tidy_up) { @held.empty? || @at_once }
      @lock.synchronize { @held.values }.each { |attempt| attempt.stop("shutdown") }
      wait(to_tidy_up) { @held.empty? || @at_once }
      wait(SOON) { @held.empty? } if @at_once
    end

    def say_goodbye
      ask("DELETE", "/v1/sessions/#{@session}", timeout: LAST_WORD) if @opened
      @opened = nil
    rescue Error => e
      log.warn("the cluster does not hear that this worker ends, and is told so for a minute: #{e.message}")
    ensure
      tell
      @beside.close(at_once: @opened.nil?)
      @transport.close
    end

    # ---- Error handling ----

    # Calls the named method in an endless loop. It backs off after errors, so a failure neither
    # ends the loop nor makes it spin.
    def forever(turn)
      pause = PAUSE
      loop do
        send(turn)
        pause = PAUSE
      rescue Exception => e
        pause = PAUSE_MAX if note(e) == :refused
        sleep(pause)
        pause = [2 * pause, PAUSE_MAX].min
      end
    end

    def note(error)
      if !error.is_a?(Error)
        log.error("a fault of the worker, which goes on: #{Ends.reason_of(error)}")
        tell_people(error)
      elsif error.is_a?(NotFound) || error.type == "session"
        lose_session
      elsif no_answer?(error)
        warn_at_times(:cluster, 5, "no answer: #{error.message}")
      else
        refuse(error)
        :refused
      end
    end

    def no_answer?(error) = !error.is_a?(Error) || error.is_a?(Unavailable) || error.is_a?(OutcomeUnknown) || error.status >= 500

    # Handles a rejection by the cluster. At startup this is fatal for a standalone worker. Later it
    # may be temporary, for example during token rotation.
    def refuse(error)
      @refused_at ||= Kathikon.now
      return end_with(error) if !@embedded && (!@served || Kathikon.now >= @refused_at + PATIENCE)
      tell_people(error) if warn_at_times(:refused, 60, "the cluster refuses this worker: #{error.message}")
    end

    def end_with(error)
      @error ||= error
      log.error("ends: #{error.message}") if @embedded # otherwise Worker#run raises the error
      stop
    end

    def warn_at_times(what, seconds, text)
      @lock.synchronize do
        return if Kathikon.now < @warned.fetch(what, -Float::INFINITY) + seconds
        @warned.clear if @warned.size >= 1000
        @warned[what] = Kathikon.now
      end
      log.warn(text)
    end

    # ---- Claiming jobs ----

    # Sends one claim and starts the jobs that it returns. A retried claim keeps its sequence number
    # and count, so the cluster resends the jobs from a lost response.
    def claim
      open_session unless @opened
      session = @session
      return unless session && (@asked ||= places)
      words = { queues: @queues.to_a, count: @asked, session: session, number: @number }
      begin
        jobs = Thread.handle_interrupt(Cut => :on_blocking) do
          ask("POST", "/v1/jobs/claim", words, timeout: WAIT, wait: @quiet ? 0.0 : WAIT)["jobs"]
        end
        attempts = jobs.map { |job| Attempt.new(job, @worker.client) }
      rescue Cut # the loop resends the claim immediately
        return
      rescue Refused # drop the optional queues that the user may not claim from, then retry
        return @queues.optional? && @queues.skip_forbidden(ask("GET", "/v1/whoami")) ? nil : raise
      rescue StandardError => e # decoding can raise any kind of error
        return e.is_a?(Error) ? raise : part(e)
      end
      @number, @asked, @served, @refused_at = @number + 1, nil, true, nil
      begin_work(attempts)
    end

    def open_session
      @session ||= NewJob.new_id
      @opened = ask("PUT", "/v1/sessions/#{@session}", @who)["number"]
      @number, @asked, @heard_at = 1, nil, Kathikon.now
      tell
    end

    # Returns the number of jobs to claim. If the worker cannot claim now, waits for a state change
    # and returns nil.
    def places
      @lock.synchronize do
        free = @worker.concurrency - @busy
        return @changed.wait && nil if @quiet || free <= 0 || !@kept
        @careful = [0, @careful - 1].max
        @careful.positive? ? 1 : free
      end
    end

    # Recovers from a claim response that could not be decoded. A heartbeat identifies the claimed
    # jobs, which are released and then claimed one at a time. A job that is undecodable on its own
    # fails permanently.
    def part(error)
      found = ask("POST", "/v1/sessions/#{@session}/heartbeat")["jobs"]
      strange = @lock.synchronize { found.reject { |job| @held.key?(job["token"]) } }
      log.error("#{strange.size} jobs cannot be read: #{error.message}")
      tell_people(error)
      ending = @asked == 1 ? Ends.failed("its worker cannot read it: #{Ends.reason_of(error)}", permanent: true) : ["release", {}]
      strange.each { |job| say(job["id"], job["token"], *ending) }
      @careful, @number, @asked = (2 * strange.size) + 1, @number + 1, nil
    end

    def begin_work(attempts)
      attempts.each do |attempt|
        limit = Task.find(attempt)&.time_limit
        attempt.limit_at = limit && (attempt.since + limit)
        change { @held[attempt.token], @busy = attempt, @busy + 1 }
      end
      # Update the watchdog before any handler starts, because a handler may never release the
      # global VM lock.
      tell if attempts.any? { |attempt| attempt.limit_at || attempt.lease / 3 < @every }
      attempts.each do |attempt|
        Thread.new { work_on(attempt) }
      rescue ThreadError # too many threads; later heartbeats find the untracked job and fail it
        change { @busy -= 1 if @held.delete(attempt.token) }
      end
    end

    # ---- Running a job ----

    # Runs a claimed job and reports its outcome. Frees the job's slot before reporting.
    def work_on(attempt)
      ending = begin
        ending_of(attempt)
      rescue Exception => e
        Ends.failed(Ends.reason_of(e))
      end
      change { @busy -= 1 }
      say_progress(attempt)
      return if ending.nil? || @ended
      log_end(attempt, *ending)
      say(attempt.id, attempt.token, *ending)
    ensure
      change { @held.delete(attempt.token) }
    end

    def ending_of(attempt)
      return ["release", {}] if @quiet # the job arrived after the worker went quiet
      task = Task.find(attempt) or return nobody(attempt.worker)
      work = Thread.new { @worker.perform(task, attempt, self) }
      if work.join(task.time_limit)
        ending = work.value
      else
        attempt.stop("time limit")
        ending = Ends.of_stop("time limit")
        tell_people(Error.new("time limit"), attempt)
        hang(work)
      end
      ending == :unknown ? nobody(attempt.worker) : with_backoff(task, attempt, ending)
    end

    # Tracks a handler that is still running after its time limit. Its slot is reused, but too many
    # such handlers stop the worker.
    def hang(work)
      count = @lock.synchronize { (@hung = @hung.select(&:alive?) << work).size }
      end_with(Error.new("#{count} handlers hang: their time limit is over, and they go on")) if count > @worker.concurrency
    end

    # Returns the ending with the task's backoff added, unless the handler chose a delay or
    # discarded the job.
    def with_backoff(task, attempt, ending)
      backoff, number = task.backoff, attempt.attempt
      return ending unless backoff && ending&.first == "fail" && ending.last.keys == [:reason]
      after = backoff.respond_to?(:call) ? backoff.call(number) : backoff[[number, backoff.size].min - 1]
      Ends.failed(ending.last[:reason], retry_in_ms: Settings.milliseconds(after, "backoff"))
    rescue StandardError => e
      log.error("task #{attempt.worker}: its backoff does not count: #{e.message}")
      ending
    end

    # Returns the ending for a job that has no handler. During a deploy, new tasks can arrive before
    # the workers that handle them, so such jobs are snoozed at first.
    def nobody(name)
      @unknown.clear if @unknown.size >= 1000
      why = "no task #{name.inspect} here#{Task.names.keys.sort.join(", ").sub(/\A(?=.)/, "; there are: ")}"
      return Ends.failed(why) if Kathikon.now >= (@unknown[name] ||= Kathikon.now) + GIVE_UP
      warn_at_times(name, 60, "#{why}. Its jobs go back, for another worker")
      ["snooze", { delay_ms: (AGAIN * 1000).round }]
    end

    # Sends a job's outcome and retries until a node responds. If the cluster rejects the outcome as
    # invalid, fails the job permanently with that error as the reason.
    def say(id, token, verb, words, refused: false)
      pause = PAUSE
      begin
        ask("POST", "/v1/jobs/#{id}/#{verb}", { token: token, **words })
      rescue StandardError => e
        return if @ended
        if no_answer?(e) || e.is_a?(Refused)
          warn_at_times(:report, 5, "job #{id}: how it ended is not stored yet: #{e.message}")
          sleep(pause)
          pause = [2 * pause, PAUSE_MAX].min
          retry
        end
        log.warn("job #{id}: how it ended does not count: #{e.message}")
        say(id, token, *Ends.failed("its end was refused: #{e.message}", permanent: true), refused: true) if e.is_a?(Invalid) && !refused
      end
    end

    def tell_progress
      sleep(SOON)
      @lock.synchronize { @held.values }.each { |attempt| say_progress(attempt) }
    end

    def say_progress(attempt)
      word = attempt.word
      return if word.equal?(attempt.told)
      attempt.told = word
      ask("POST", "/v1/jobs/#{attempt.id}/progress", { token: attempt.token, percent: word.first, note: word.last })
    rescue StandardError => e
      log.info("job #{attempt.id}: progress was not stored: #{e.message}")
    end

    def log_end(attempt, verb, words)
      failed = verb == "fail" && !words[:confirm_cancel]
      what = { "complete" => "done", "snooze" => "runs later", "release" => "goes back", "fail" => "was cancelled" }[verb]
      what = "failed in attempt #{attempt.attempt} of #{attempt.max_attempts}" if failed
      text = format("job %s (%s) %s after %.2f s", attempt.id, attempt.worker, what, Kathikon.now - attempt.since)
      failed ? log.warn("#{text}: #{words[:reason].lines.first(2).join.chomp}") : log.info(text)
    end

    # ---- Leases ----

    # Handles one message from the watchdog. The worker replies to every message, so that the
    # watchdog can detect a blocked worker.
    def listen
      said = @beside.listen
      tell
      change { @kept = true } unless @kept
      if said["jobs"]
        compare(said["at"], said["jobs"])
        obey(said["wish"])
      elsif said["trouble"]
        warn_at_times(:cluster, 5, "no heartbeat: #{said["trouble"]}")
        lose("no node has answered for as long as its lease") { |attempt| Kathikon.now >= [attempt.since, @heard_at].max + attempt.lease }
      elsif @session && said["over"] == @session
        lose_session
      end
    end

    # Sends the full state to the watchdog, so that no message depends on an earlier one.
    def tell
      @lock.synchronize do
        @every = [BEAT, *@held.each_value.map { |attempt| attempt.lease / 3 }].min
        limits = @held.filter_map { |token, attempt| [token, attempt.limit_at] if attempt.limit_at }
        @beside.tell({ session: (@session if @opened), number: @opened, who: @who, headers: @secret.headers, every: @every,
                       ends: @stopping && @held.empty?, groups: @groups, limits: limits })
      end
    end

    # Compares the jobs in a heartbeat response with the jobs that the worker holds. Responses to
    # claims and heartbeats can arrive in either order.
    def compare(at, jobs)
      @heard_at, theirs, ours = at, jobs.to_h { |job| [job["token"], job] }, @lock.synchronize { @held.dup }
      ours.each { |token, attempt| attempt.stop("cancelled") if theirs.dig(token, "cancel_requested") }
      lose("its lease had ended") { |attempt| !theirs.key?(attempt.token) && attempt.since < at }
      strange = theirs.except(*ours.keys)
      cut if (strange.keys - @strange.keys).any? # the claim's response may have been lost, so resend the claim
      strange.each do |token, job|
        next unless @strange[token] && (@strange[token] < @number || !@asked)
        log.error("job #{job["id"]}: the cluster says that it runs here, and it does not")
        Thread.new { say(job["id"], token, *Ends.failed("its worker has lost sight of it")) }
      end
      @strange = strange.to_h { |token, _| [token, @strange[token] || @number] }
    end

    # Stops the handlers of the jobs that the block selects, because other workers may now hold
    # those jobs.
    def lose(why, &which)
      @lock.synchronize { @held.values }.select(&which).each do |attempt|
        next if attempt.stop_reason == "lost"
        log.warn("job #{attempt.id} (#{attempt.worker}) is lost, and is tried again: #{why}")
        attempt.stop("lost")
      end
    end

    def lose_session
      change { @session = @opened = nil }
      @strange = {}
      cut
      lose("the cluster had not heard of this worker for too long") { true }
    end

    def obey(wish)
      return if wish.nil? || wish == @wish
      log.info("an operator's wish: #{@wish = wish}")
      wish == "stop" ? stop : quiet
    end
  end
end
