# frozen_string_literal: true

require "kathikon"

POSTED, CHARGED, STARTED = [], [], Queue.new

# The tasks of a program written for release 0.4.0.
class Echo
  include Kathikon::Task
  task "echo", queue: "work"

  def perform(n:) = n.negative? ? raise(Kathikon::Discard, "negative") : n
end

class Total
  include Kathikon::Task
  task "total", queue: "work"

  def perform = Kathikon.current.before.sum(&:result)
end

class Crawl
  include Kathikon::Task
  task "crawl", queue: "work"

  def perform(depth:)
    Crawl.set(batch: Kathikon.current.batch, key: Kathikon.current.id).enqueue(depth: depth + 1) if depth < 3
    depth
  end
end

class Split
  include Kathikon::Task
  task "split", queue: "work"

  def perform
    Kathikon.client.batch(then: Total.job, outer: Kathikon.current.batch) { |inner| inner.enqueue_many([10, 20].map { |n| Echo.job(n: n) }) }
    100
  end
end

class Post
  include Kathikon::Task
  task "post", queue: "work", group_ordered: true

  def perform(n:)
    POSTED << n
    raise Kathikon::Retry.new("busy", after: 0.05) if n == 1 && Kathikon.current.attempt == 1
    Kathikon.current.group
  end
end

class Checkout
  include Kathikon::Task
  task "checkout", queue: "work"

  def perform
    receipt = Kathikon.current.step("charge") do
      CHARGED << Kathikon.current.id
      { receipt: 7 }
    end
    raise Kathikon::Retry.new("the mail server is down", after: 0) if Kathikon.current.attempt == 1
    receipt.fetch("receipt")
  end
end

class Export
  include Kathikon::Task
  task "export", queue: "work"

  def perform
    job = Kathikon.current
    saved = job.load_checkpoint
    return [saved, job.attempt] if saved
    STARTED << job.stopping?
    sleep 0.01 until job.stopping?
    job.save_checkpoint({ row: 500 })
    raise Kathikon::Snooze, 0
  end
end

class Unstorable
  include Kathikon::Task
  task "unstorable", queue: "work"

  def perform(large:) = large ? "x" * 70_000 : Float::NAN
end

class Wrapped
  include Kathikon::Task
  task "wrapped", queue: "work", max_attempts: 1

  def perform = raise("cannot charge", cause: IOError.new("the bank is down"))
end
