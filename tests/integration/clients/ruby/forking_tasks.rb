# frozen_string_literal: true

require "kathikon"

%w[INT HUP].each { |name| trap(name, "DEFAULT") } # the test may run in the background, or under nohup

# Starts a child, signals it at once, and returns the name of the signal that killed it.
class SignalChild
  include Kathikon::Task
  task "thread", queue: "forks"

  def perform(how:, signal:)
    child = case how
            when "block" then fork { sleep }
            when "plain" then fork || sleep
            when "spawn" then spawn("sleep", "600")
            end
    Process.kill(signal, child)
    status = Process.wait2(child).last
    status.signaled? ? Signal.signame(status.termsig) : status.to_s
  end
end

# The same in the process of a job, which itself has to survive the signal.
class SignalChildInProcess < SignalChild
  task "process", queue: "forks", process: true

  def perform(how:, signal:) = super.tap { Process.kill(signal, Process.pid) }
end

# Starts a child that leaves the handler, and returns its exit status and its buffered output.
class LeavingChild
  include Kathikon::Task
  task "leave.thread", queue: "forks"

  def perform(how:)
    reader, writer = IO.pipe
    if (child = fork)
      writer.close
      return [Process.wait2(child).last.exitstatus, reader.read]
    end
    $stdout.reopen(writer).sync = false
    print "buffered"
    exit 3 if how == "exit"
    raise "no" if how == "raise"
    "the child's result"
  end
end

class LeavingChildInProcess < LeavingChild
  task "leave.process", queue: "forks", process: true
end
