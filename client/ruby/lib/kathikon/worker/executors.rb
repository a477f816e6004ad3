# frozen_string_literal: true

module Kathikon
  # The threads that run a pool's jobs, at most `size` at once and in the order of their arrival.
  #
  # Waking a thread costs more than a short job. So only one thread is woken at a time, and that thread
  # wakes the next one if more jobs are waiting.
  #
  # Each job starts without thread-local state, as it would in a new thread. A thread in which a job
  # has left such state is not reused.
  class Executors
    NO_STORAGE = {}.freeze

    # The block runs a job. `on_free` is called before and after a job if a slot is then free. A thread calls `on_idle` if its
    # job was the last one. That call takes no slot, so it may block.
    def initialize(size, on_free, on_idle, &work)
      @size, @on_free, @on_idle, @work, @lock, @wakeup = size, on_free, on_idle, work, Mutex.new, ConditionVariable.new
      @waiting, @threads, @running, @idle, @reserved, @waking, @pid, @storage = [], {}, 0, 0, 0, false, Process.pid, fiber_storage
    end

    # Returns the number of free slots, or 0 while any job has not started. Short jobs finish as soon
    # as they start, so one claim then refills all their slots.
    def free = @lock.synchronize { @waiting.empty? ? @size - @running : 0 }

    def threads = @lock.synchronize { @threads.keys }

    # Adds a claim's jobs in front of the waiting jobs that the block selects. No job starts in the slots
    # that other claims have `reserved`.
    def add(jobs, reserved = 0, &prefetched)
      @lock.synchronize do
        @reserved = reserved
        @waiting.insert((prefetched && @waiting.index(&prefetched)) || -1, *jobs)
        wake
      end
    end

    # Removes and returns the waiting jobs that the block selects.
    def remove(&which)
      @lock.synchronize do
        removed, @waiting = @waiting.partition(&which)
        wake
        removed
      end
    end

    # Starts no more jobs, and lets the threads exit.
    def close
      @lock.synchronize do
        @closed = true
        @wakeup.broadcast
      end
    end

    private

    def startable? = !@closed && @running + @reserved < @size && !@waiting.empty?

    def wake
      return if @waking || !startable?
      @idle.positive? ? @wakeup.signal : @threads[Thread.new { serve }] = true
      @waking = true
    rescue ThreadError
      nil # the process is exiting or has too many threads; the next call tries again
    end

    # The body of a thread. A handler can end it at any time with Thread.exit.
    def serve
      @lock.synchronize { @waking = false }
      while (job = take)
        run(job)
        break unless reusable?
        @on_idle.call if @running.zero? && @waiting.empty?
      end
    ensure
      @lock.synchronize { @threads.delete(Thread.current) && wake } if Process.pid == @pid
    end

    def take
      @lock.synchronize do
        wait until startable? || @closed
        next if @closed
        @running += 1
        @waiting.shift.tap { wake }
      end
    end

    def wait
      @idle += 1
      @wakeup.wait(@lock)
    ensure
      @idle, @waking = @idle - 1, false
    end

    def run(job)
      announce_free # the other slots must not wait for this job to finish
      @work.call(job)
    ensure
      restore_inherited_state
      @lock.synchronize { @running -= 1 }
      announce_free
    end

    # The first test spares the lock during a backlog. The thread that takes the last waiting job announces the slot.
    def announce_free = (@on_free.call if @waiting.empty? && free.positive?)

    # The process id changes if an `around` hook has forked.
    def reusable?
      thread = Thread.current
      thread.keys.empty? && thread.thread_variables.none? { |name| !thread.thread_variable_get(name).nil? } && !thread.name &&
        !Fiber.scheduler && Process.pid == @pid
    end

    # Resets what a thread passes on to the threads that it starts.
    def restore_inherited_state
      Thread.current.priority = 0
      storage = fiber_storage
      (storage.keys | @storage.keys).each { |key| Fiber[key] = @storage[key] } unless storage == @storage
    end

    def fiber_storage = (Fiber.current.storage if Fiber.respond_to?(:[])) || NO_STORAGE # Ruby 3.1 has none
  end
end
