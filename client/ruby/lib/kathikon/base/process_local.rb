# frozen_string_literal: true

# The clock, the identity and the threads of this process.
module Kathikon
  @ids, @id_lock = {}, Mutex.new

  # Returns the time of the monotonic clock in seconds.
  def self.now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

  # Returns a number that changes in a forked process. Since Ruby 3.3, Process.pid alone does not change
  # if a server such as uWSGI forks in C. Internal to the package.
  def self.process_key = (Process.ppid << 32) | Process.pid

  # Returns a random id for this process, because containers can share a host name and a pid. Internal to the package.
  def self.process_id = @id_lock.synchronize { @ids[Process.pid] ||= format("%016x", Random.new.rand(1...(2**64))) }

  # Runs the block in a new thread and returns that thread. At the thread limit, runs the block at once and returns nil.
  def self.in_thread(&work)
    Thread.new(&work)
  rescue ThreadError
    work.call.then { nil }
  end
end
