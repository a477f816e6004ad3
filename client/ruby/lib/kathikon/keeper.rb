# frozen_string_literal: true

require "rbconfig"
require_relative "transport"

module Kathikon
  # The watchdog process that runs next to a worker. It renews leases even while a handler holds the
  # global VM lock, and fails the worker's jobs if the worker crashes or hangs.
  #
  # The two processes exchange lines of JSON. Each line from the worker carries its full state. The
  # worker replies to every line from the watchdog, so a missing reply means that the worker is
  # blocked. All durations are in seconds.
  class Watchdog
    POLL_INTERVAL = 0.5 # interval between checks that the worker is alive
    REQUEST_TIMEOUT = 4.0 # longest timeout for a request
    BLOCKED_WARNING = 5.0 # warn when the worker has been blocked for this long
    BLOCKED_LIMIT = 600.0 # fail all jobs when the worker has been blocked for this long
    # How long to retry the crash report. After this time, the session has expired anyway.
    CRASH_REPORT_LIMIT = 60.0
    # How many times to look for process groups that started while a session was being killed.
    KILL_ROUNDS_MAX = 100

    # `control_interval` is the time between polls for a control request (quiet or stop).
    def initialize(parent, control_interval, settings)
      @parent, @control_interval, @worker, @buffer, @sent_at, @polled_at = parent, control_interval, {}, +"", 0.0, 0.0
      @transport = Transport.new(Settings.new(**settings, environment: {}), self)
    end

    def headers = @worker["headers"]

    def run
      # Service managers signal every process of a service, but the watchdog must keep running until
      # the worker exits.
      %w[INT TERM HUP].each { |name| trap(name, "IGNORE") }
      send_to_worker(ready: true)
      while Process.ppid == @parent # EOF is not enough, because a fork of the worker may hold the pipe open
        if $stdin.wait_readable((due - Kathikon.now).clamp(0.0, POLL_INTERVAL))
          data = $stdin.read_nonblock(1 << 16, exception: false) or break
          receive(data) unless data == :wait_readable
        end
        heartbeat if Kathikon.now >= due && !Watchdog.state(@parent).match?(/\A[Tt]/) # let a suspended worker's leases expire
      end
      clean_up_after_worker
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

    def receive(data)
      *lines, @buffer = (@buffer + data).split("\n", -1)
      return if lines.empty?
      worker = JSON.parse(lines.last)
      @sent_at = @polled_at = Kathikon.now if worker["session"] != @worker["session"]
      @transport.settings.cluster.id = worker["cluster"] if worker["cluster"] != @worker["cluster"]
      @worker, @awaiting_since, @warned = worker, nil, false
    end

    def send_to_worker(fields)
      return if @awaiting_since
      @awaiting_since = Kathikon.now
      $stdout.write(JSON.generate(fields), "\n")
    rescue Errno::EPIPE
      nil # the main loop detects that the worker has exited
    end

    def due = @worker["session"] ? @sent_at + [@worker["every"], @control_interval].min : Float::INFINITY

    def call(method, path, body = nil) = @transport.call(method, path, body, timeout: @worker["every"].clamp(1.0, REQUEST_TIMEOUT))

    def heartbeat
      @sent_at, session, wish = Kathikon.now, "/v1/sessions/#{@worker["session"]}", nil
      if @sent_at >= @polled_at + @control_interval
        response = call("PUT", session, @worker["who"])
        @polled_at, wish = @sent_at, response["wish"]
        return send_to_worker(over: @worker["session"]) if response["number"] != @worker["number"]
      end
      jobs = call("POST", "#{session}/heartbeat")["jobs"]
      enforce_limits(@sent_at - @awaiting_since, jobs) if @awaiting_since
      send_to_worker(at: @sent_at, jobs: jobs, wish: wish)
    rescue NotFound, Conflict
      send_to_worker(over: @worker["session"])
    rescue StandardError => e
      @sent_at = Kathikon.now - [0, @worker["every"] - 1].max # retry in one second
      send_to_worker(trouble: e.message)
    end

    def enforce_limits(blocked_for, jobs)
      blocked = blocked_for >= BLOCKED_WARNING
      warn "kathikon: a handler has blocked the worker for #{blocked_for.round} s; consider process: true" if blocked && !@warned
      @warned = blocked
      late = @worker["limits"].filter_map { |token, at| token if Kathikon.now >= at + 1 }
      fail_all(jobs.select { |job| late.include?(job["token"]) }, "time limit")
      fail_all(jobs, "the worker hangs") if blocked_for >= BLOCKED_LIMIT
    end

    def clean_up_after_worker
      @worker["groups"]&.each { |leader| Watchdog.kill_session(leader) }
      limit, session = Kathikon.now + CRASH_REPORT_LIMIT, "/v1/sessions/#{@worker["session"]}"
      return unless @worker["session"]
      begin
        jobs = call("POST", "#{session}/heartbeat")["jobs"]
        fail_all(jobs, "the worker's process ended") unless @worker["ends"]
        call("DELETE", session)
      rescue Unavailable, OutcomeUnknown
        sleep(POLL_INTERVAL)
        retry if Kathikon.now < limit
      rescue NotFound, Conflict
        nil # the session has already ended, so it holds no jobs
      rescue Error => e
        warn "kathikon: the watchdog cannot close the worker's session, so its jobs wait for their leases to expire: #{e.message}"
      end
    end

    def fail_all(jobs, reason)
      jobs.each_slice(1000) do |some|
        call("POST", "/v1/jobs/fail", { jobs: some.map { |job| { **job.slice("id", "token"), reason: reason } } })
      end
    end
  end

  # The worker's handle on the watchdog process. It starts the process, and restarts the process if
  # it dies.
  class WatchdogProcess
    CONTROL_INTERVAL = 20.0 # seconds between polls for a control request
    STARTS_MAX = 10 # consecutive starts without a message from the process
    # The command line omits the application's name, so that `pkill -f` aimed at the worker does not
    # match the watchdog.
    START = "Process.setsid; $stdout.sync = true; require 'json'; file, given = JSON.parse($stdin.gets, symbolize_names: true); " \
            "require file; Kathikon::Watchdog.new(*given).run"

    def initialize(settings)
      files = settings.tls.values.map { |file| file && File.expand_path(file) }
      url = settings.nodes.map { |node| "http#{"s" if node.tls}://#{node}" }.join(",")
      @given = [Process.pid, CONTROL_INTERVAL, { url: url, tls_ca: files[0], tls_cert: files[1], tls_key: files[2] }]
    end

    # Returns the watchdog's next message. Raises an Error of type "watchdog" if the process cannot
    # start.
    def listen
      STARTS_MAX.times do
        start unless @from
        line = @from.gets
        return JSON.parse(line) if line
        Kathikon.log(:warn, "the watchdog process exited; restarting it")
        close
        sleep(0.1)
      end
      raise Error.new("the watchdog process (#{RbConfig.ruby}) exited #{STARTS_MAX} times at startup; see its output above", type: "watchdog")
    end

    # Sends the worker's state without blocking. If the pipe is full, only the newest unsent state
    # is kept.
    def update(fields)
      @next = "#{JSON.generate(fields)}\n"
      while @to
        @out, @next = @next, +"" if @out.empty?
        written = @out.empty? ? nil : @to.write_nonblock(@out, exception: false)
        return unless written.is_a?(Integer)
        @out = @out.byteslice(written..)
      end
    rescue SystemCallError, IOError
      nil # `listen` detects a dead watchdog
    end

    # Closes the pipes and kills the watchdog. With `at_once: false`, the watchdog stays alive to
    # close the session itself. The kill is safe because a process id is not reused until the
    # process is reaped.
    def close(at_once: true)
      return unless @process
      Process.kill(:KILL, @process) if at_once
      [@to, @from].compact.each(&:close) # another thread may be starting the watchdog
      at_once ? Process.wait(@process) : Process.detach(@process)
    rescue Errno::ESRCH, Errno::ECHILD
      nil # the application has already reaped the process
    ensure
      @to = @from = @process = nil
    end

    private

    def start
      (theirs, to), (@from, theirs_to) = IO.pipe, IO.pipe
      @process = spawn({ "RUBYOPT" => nil, "RUBYLIB" => nil }, RbConfig.ruby, "--disable-gems", "-e", START, in: theirs, out: theirs_to)
      [theirs, theirs_to].each(&:close)
      to.puts(JSON.generate([__FILE__, @given]))
      @out, @to = +"", to
    rescue Errno::EPIPE
      to.close # `listen` detects that the process has exited
    rescue SystemCallError => e
      [theirs, to, @from, theirs_to].compact.each(&:close)
      @from = nil
      raise unless e.is_a?(Errno::ENOENT) || e.is_a?(Errno::EACCES) # other errors may be temporary
      raise Error.new("cannot start the watchdog process: #{e.message}", type: "watchdog")
    end
  end
end
