# frozen_string_literal: true

require "kathikon/worker"

# On a busy machine, an `ensure` block may need more than the usual second.
Kathikon::Child.const_set(:STOP_TIME, Kathikon::Child.send(:remove_const, :STOP_TIME) * Integer(ENV.fetch("KTH_TIME_FACTOR", "1")))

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

# Waits until it is stopped, and records what its `ensure` block sees. With `hangs`, that block never ends.
class CleansUp
  include Kathikon::Task
  task "cleanup", queue: "forks", process: true

  def perform(hangs:)
    File.write("began", "")
    sleep
  ensure
    File.write("cleaned", "#{$!.class} #{Kathikon.current.stop_reason}")
    sleep if hangs
  end
end

class LeavingChildInProcess < LeavingChild
  task "leave.process", queue: "forks", process: true
end
