# frozen_string_literal: true

require_relative "../handler/forks"
require_relative "../handler/trace"
require_relative "../producer/task"
require_relative "child"
require_relative "executors"
require_relative "prefetch"

module Kathikon
  # Runs the handlers of a pool's jobs with their hooks and time limits, and passes each outcome to the pool, whose lock guards
  # the slots. All durations are in seconds.
  class Slots
    UNKNOWN_TASK_MS, UNFIT_ARGUMENTS_MS = 10_009, 10_007 # the node recognizes a snooze of exactly this length
    OVERTIME = 30.0 # how long a job keeps its lease while its handler runs on after the time limit
    CHECK_INTERVAL = 0.5 # between checks on such a handler
    NOT_RUN = Endings.failed("the around callback did not run the job").freeze
    THREAD_ENDED = Endings.failed("the handler's thread was killed or called Thread.exit").freeze

    attr_reader :prefetch, :limits, :groups # `groups` has the process ids of the jobs that run in a child

    def initialize(worker, pool, size)
      @worker, @pool, @prefetch = worker, pool, Prefetch.new(worker.prefetch, size)
      @around, @may_roll_back = worker.around || ->(_, &work) { work.call }, worker.around && !Task.adapter&.default_hook?(worker.around)
      @handlers, @limits = {}, {} # the threads and deadlines of the running handlers that have a time limit, by lease token
      @unknown, @groups, @hung, @shutdown_probe = {}, [], [], -> { pool.stopping }
      @executors = Executors.new(size, -> { pool.claimer.wake }, -> { pool.reporter.send_waiting }) { |attempt| work_on(attempt) }
    end

    def free = @executors.free
    def add(attempts, reserved) = @executors.add(attempts, reserved, &:prefetched)
    def forget(attempt) = @limits.delete(attempt.token) && @handlers.delete(attempt.token)
    def close = @executors.close

    # Returns the threads of the handlers that are still running after their time limit.
    def hung = @hung.select(&:alive?)
    def threads = @executors.threads + @pool.lock.synchronize { @handlers.values + @hung }

    # Fails the jobs of those handlers without waiting any longer.
    def end_overtime = @is_overtime_over = true

    # Releases the prefetched jobs that have waited too long, or all of them.
    def release_prefetched(all:)
      @executors.remove { |attempt| all ? attempt.prefetched : Prefetch.stale?(attempt) }.each { |attempt| finish(attempt, unstarted(attempt)) }
      @pool.claimer.wake if free.positive?
    end

    # Runs the handler in the job's thread and returns the outcome to report.
    def perform(task, attempt)
      Tracing.span(attempt) do |record|
        ending, error = call_handler(task, attempt)
        if error
          attempt.failure ||= error unless error.is_a?(Snooze)
          is_excused = Endings.excused?(attempt, error) # a requeued job does not record the error, so it is logged
          Kathikon.log(:warn, "job #{attempt.id} (#{attempt.worker}) failed after it was asked to stop: #{Endings.headline(error)}") if is_excused
          @worker.notify_error(error, attempt) unless Endings.intentional?(error)
          ending = Endings.of_error(error, attempt, task.discard_on)
        end
        ending = Endings.without_repeat(attempt, ending)
        failure = ending&.first == "fail" ? error || Failed.new(ending) : attempt.timed_out && Stopped.new("time limit")
        record&.call(failure) if failure
        is_excused ? Endings.excuse(attempt, ending) : ending
      end
    end

    private

    # Runs a claimed job in one of the slots, and passes its outcome on.
    def work_on(attempt)
      ending = THREAD_ENDED
      is_late = Kathikon.now >= attempt.requested_at + attempt.lease # another worker may have the job
      ending = @pool.paused? || is_late || attempt.pending_stop || Prefetch.stale?(attempt) ? unstarted(attempt) : ending_of(attempt)
    ensure
      ending = with_backoff(Task.find(attempt), attempt, ending) if ending.equal?(THREAD_ENDED) && !@pool.ended && !attempt.timed_out
      finish(attempt, ending) unless attempt.timed_out
    end

    # Returns the outcome for a job whose handler must not start.
    def unstarted(attempt)
      @prefetch.reset
      attempt.pending_stop ? Endings.of_stopped(attempt) : Endings.of_stop("shutdown")
    end

    # Reports an outcome. After a final failure, it calls the task's hook. The job keeps its slot meanwhile, and a shutdown waits for it.
    def finish(attempt, ending)
      attempt.finished = true
      return @pool.forget([attempt]) if ending.nil? || @pool.ended
      task = Task.find(attempt) if Endings.final?(attempt, *ending) && Thread.main.alive? # an exiting process must not wait for the cluster
      task&.on_discard ? discard(task, attempt, ending) : @pool.report(attempt, ending)
    end

    # The hook needs the Rails reloader, but no other `around` hook, because that may open a transaction.
    def discard(task, attempt, ending)
      return unless %w[discarded gone].include?(@pool.reporter.send_now(attempt, *ending))
      task.discarded(attempt, attempt.failure || Failed.new(ending)) { |hook| @may_roll_back ? hook.call : @around.call(attempt, &hook) }
    ensure
      @pool.forget([attempt])
    end

    def ending_of(attempt)
      task = Task.find(attempt) or return unknown_task(attempt.worker)
      attempt.shutdown_probe, began = @shutdown_probe, Kathikon.now
      ending = task.time_limit ? perform_within_limit(task, attempt) : perform(task, attempt)
      @prefetch.handler_took(Kathikon.now - began)
      ending&.first == "unknown" ? unknown_task(attempt.worker, ending.last[:reason]) : with_backoff(task, attempt, ending)
    rescue Exception => e
      with_backoff(task, attempt, Endings.failed(Endings.reason_of(e)))
    end

    # Runs the handler in a separate thread, so that the slot can go on if the handler hangs. The watchdog
    # enforces the limit if the handler never releases the global VM lock.
    def perform_within_limit(task, attempt)
      ending, limit, is_late = THREAD_ENDED, Kathikon.now + task.time_limit, false
      @pool.update_watchdog { @limits[attempt.token] = limit + OVERTIME }
      work = Thread.new do
        ending = perform(task, attempt)
      rescue Exception => e # Ruby would pass a SystemExit on to the main thread
        ending = Endings.failed(Endings.reason_of(e))
      ensure
        is_late = Kathikon.now > limit # the handler may have kept the slot's thread from running
      end
      @pool.lock.synchronize { @handlers[attempt.token] = work }
      work.join(task.time_limit) && !is_late ? ending : time_out(task, attempt, work)
    end

    # Asks a handler that has reached its time limit to stop, and returns nil. Another thread fails the attempt once the
    # handler has ended, so that the slot is free, but neither the retry nor the group's next job overlaps with the handler.
    def time_out(task, attempt, work)
      attempt.failure, limit = Error.new("time limit", type: "time_limit"), Kathikon.now + OVERTIME
      attempt.stop("time limit")
      @pool.engine.notify_error(attempt.failure, attempt)
      work.join(Child::STOP_TIME + CHECK_INTERVAL) if task.process # the process is about to be killed
      @pool.lock.synchronize { @hung = hung << work }
      @pool.engine.check_hung
      Kathikon.in_thread do
        nil until work.join(CHECK_INTERVAL) || @is_overtime_over || Kathikon.now >= limit
        finish(attempt, with_backoff(task, attempt, Endings.of_stop("time limit")))
      end
      nil
    end

    # Returns the attempt's outcome (`ending`) with the task's backoff added, unless the handler
    # chose a delay or the failure is final.
    def with_backoff(task, attempt, ending)
      backoff, number, ending = task&.backoff, attempt.attempt, Endings.without_repeat(attempt, ending)
      return ending unless backoff && ending&.first == "fail" && ending.last.keys == [:reason]
      after = backoff.respond_to?(:call) ? backoff.call(number) : backoff[[number, backoff.size].min - 1]
      Endings.failed(ending.last[:reason], retry_in_ms: Settings.delay_ms(after, "backoff"))
    rescue Exception => e
      Kathikon.log(:error, "task #{attempt.worker}: invalid backoff; using the queue's backoff instead: #{Endings.message_of(e)}")
      ending
    end

    # Returns the outcome for a job that has no handler, or whose arguments have the given `problem`.
    # During a deploy, new jobs can arrive before the workers that handle them, so such jobs are snoozed.
    def unknown_task(name, problem = nil)
      unless problem
        @pool.warnings.log(name, 60, "no handler for task #{name.inspect}. Requeuing its jobs for another worker")
        return ["snooze", { delay_ms: UNKNOWN_TASK_MS }]
      end
      @unknown.clear if @unknown.size >= 1000
      why, since = "task #{name.inspect}: #{problem}", (@unknown[[name, problem]] ||= Kathikon.now)
      return Endings.failed(why) if Kathikon.now >= since + @worker.deploy_wait
      @pool.warnings.log(name, 60, "#{why}. Requeuing its jobs for another worker")
      ["snooze", { delay_ms: UNFIT_ARGUMENTS_MS }]
    end

    # Returns the handler's outcome and the exception that overrides it, if any. The handler's
    # exception fails the job even if `around` rescues it, unless `around` calls the handler again.
    def call_handler(task, attempt)
      ending, raised = NOT_RUN, nil
      work = proc do # not a lambda, because Active Record passes a transaction argument
        raised = nil
        attempt.begin_call
        ending = task.process ? in_process(task, attempt) : call_task(task, attempt)
        attempt.check if @may_roll_back && roll_back?(attempt)
        ending
      rescue Exception => e
        raise raised = e
      end
      begin
        attempt.run { @around.call(attempt, &work) }
      rescue Exception => e
        raised ||= e
      end
      return [nil, raised] if raised && !raised.is_a?(FailedRun)
      [(attempt.run { attempt.execution.conclude } if attempt.execution) || ending, nil]
    rescue Exception => e
      [nil, e]
    end

    # Returns whether a finished handler's hook must not commit. The cluster may still accept the outcome if
    # the lease is only presumed lost, so such an attempt is given up only if a transaction can undo its work.
    def roll_back?(attempt) = attempt.abandoned || (attempt.pending_stop == "lost" && Transactions.connections(attempt).any?)

    # A hook may call the handler again, and that call must not see what a rolled-back call changed in its arguments.
    def call_task(task, attempt)
      Endings.of_result(Forks.boundary { task.do(attempt, @may_roll_back ? Kathikon.copy(attempt.args) : attempt.args) }).tap { attempt.end_call }
    end

    def in_process(task, attempt)
      child = Child.new(attempt) do
        [call_task(task, attempt)]
      rescue Exception => e
        [Endings.without_repeat(attempt, Endings.of_error(e, attempt, task.discard_on)), Endings.intentional?(e), attempt.pending_stop == "lost"]
      end
      @pool.update_watchdog { @groups += [child.pid] } # the watchdog kills the child if the worker crashes
      ending, meant, lost = child.run
      attempt.stop("lost") if lost && attempt.pending_stop != "lost" # the child learns of this first if it saves a checkpoint
      attempt.checkpoint.forget
      ending, meant = Endings.of_stopped(attempt), true if attempt.pending_stop && ending&.first != "complete"
      ending ||= Endings.failed("its process ended: #{child.how}") unless attempt.pending_stop
      ending&.first == "complete" ? ending : raise(Failed.new(ending, meant))
    ensure
      @pool.update_watchdog { @groups -= [child.pid] } if child
    end
  end
end
