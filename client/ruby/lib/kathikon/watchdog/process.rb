# frozen_string_literal: true

require_relative "watched_session"

module Kathikon
  # The watchdog process that runs next to a worker. It renews leases even while a handler holds the
  # global VM lock, and fails the worker's jobs if the worker crashes or hangs.
  #
  # The two processes exchange lines of JSON, each about one of the worker's pools. Each pool has a
  # separate thread here, so an unreachable cluster does not delay the others.
  class Watchdog
    POLL_INTERVAL = 0.5 # seconds between checks that the worker is alive
    # How many times to look for process groups that started while a session was being killed.
    KILL_ROUNDS_MAX = 100

    # `pools` has the connection settings of each pool.
    def initialize(parent, pools)
      @parent, @buffer, @output = parent, +"", Thread::Queue.new
      @sessions = pools.map.with_index { |settings, index| WatchedSession.new(parent, settings) { |fields| @output << { pool: index, **fields } } }
    end

    def run
      # Service managers signal every process of a service, but the watchdog must keep running until
      # the worker exits.
      %w[INT TERM HUP].each { |name| trap(name, "IGNORE") }
      Thread.abort_on_exception = true # the worker then starts a new watchdog
      Thread.new { write_messages }
      threads = @sessions.map { |session| Thread.new { session.run } }
      read_messages
      @sessions.each(&:note_exit)
      threads.each(&:join)
    end

    # Returns the fields of /proc/PID/stat starting with the process state, or "" if they are
    # unavailable.
    def self.state(process)
      File.read("/proc/#{process}/stat").rpartition(") ").last
    rescue SystemCallError
      ""
    end

    # Returns the process groups of a session, or an empty array on a system without /proc. The
    # leader is skipped: during setsid(2), /proc can show its new session with the worker's group.
    def self.process_groups(session)
      (Dir.glob("[0-9]*", base: "/proc") - [session.to_s]).filter_map do |process|
        group, its_session = state(process).split.values_at(2, 3)
        group.to_i if its_session == session.to_s
      end.uniq
    end

    # Kills every process group in a leader's session. A group is killed atomically, so no member
    # escapes by forking.
    def self.kill_session(leader)
      groups, killed = [leader], []
      KILL_ROUNDS_MAX.times do
        groups.each do |group|
          Process.kill(:KILL, -group)
        rescue SystemCallError
          nil # already exited
        end
        killed += groups
        groups = process_groups(leader) - killed
        break if groups.empty?
      end
    end

    private

    # Returns when the worker has exited. EOF is not enough to detect that, because a fork of the worker may hold the pipe open.
    def read_messages
      while (data = $stdin.read_nonblock(1 << 16, exception: false))
        next dispatch(data) unless data == :wait_readable
        break unless Process.ppid == @parent
        $stdin.wait_readable(POLL_INTERVAL)
      end
    end

    def dispatch(data)
      *lines, @buffer = (@buffer + data).split("\n", -1)
      lines.map { |line| JSON.parse(line) }.each do |index, message|
        next @sessions[index].update(message) unless message["asked"]
        # This thread answers, because the session's thread may be waiting for a node.
        @output << { **message, pool: index, **@sessions[index].renewal }
      end
    end

    # Runs in a separate thread, because a blocked worker can let the pipe fill up.
    def write_messages
      loop { $stdout.write("#{JSON.generate(@output.pop)}\n") }
    rescue Errno::EPIPE
      nil # `read_messages` detects that the worker has exited
    end
  end
end
