# frozen_string_literal: true

require "kathikon"

# The tasks of a program written for release 0.3.0.
class Add
  include Kathikon::Task
  task "add", queue: "work", time_limit: 3600

  def perform(a:, b: 1) = a + b
end

class Pid
  include Kathikon::Task
  task "pid", queue: "work", process: true

  def perform = Process.pid
end

class Describe
  include Kathikon::Task
  task "describe", queue: "work"

  def perform
    job = Kathikon.current
    job.progress(40, "page 4 of 10")
    job.check
    [job.id, job.worker, job.queue, job.attempt, job.max_attempts, job.tags, job.meta, job.batch, job.stop_reason]
  end
end

class Stumble
  include Kathikon::Task
  task "stumble", queue: "work", backoff: [0], discard_on: [KeyError]
  SNOOZED = []

  def perform(how:)
    job = Kathikon.current
    raise Kathikon::Snooze, 0.01 if how == "snooze" && SNOOZED.push(job.id).count(job.id) == 1
    raise Kathikon::Retry.new("busy", after: 0) if how == "retry" && job.attempt == 1
    raise "broken" if how == "raise" && job.attempt == 1
    raise Kathikon::Discard, "no such user" if how == "discard"
    raise KeyError, "missing" if how == "key"
    job.attempt
  end
end

class Total
  include Kathikon::Task
  task "total", queue: "work"

  def perform = Kathikon.current.before.reject(&:error).sum(&:result)
end

class Forever
  include Kathikon::Task
  task "forever", queue: "work"

  def perform
    loop do
      Kathikon.current.check
      sleep 0.01
    end
  end
end
