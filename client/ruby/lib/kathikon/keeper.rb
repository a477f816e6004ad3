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
  class Keeper
    LOOK = 0.5 # interval between checks that the worker is alive
    SILENCE = 4.0 # longest timeout for a request
    HELD_UP = 5.0 # warn when the worker has been blocked for this long
    HANGS = 600.0 # fail all jobs when the worker has been blocked for this long
    LAST_WORDS = 60.0 # stop reporting a crash after this long, when the session has expired anyway

    # `control_interval` is the time between polls for a control request (quiet or stop).
    def initialize(parent, ask, settings)
      @parent, @ask, @worker, @heard, @sent_at, @asked_at = parent, ask, {}, +"", 0.0, 0.0
      @transport = Transport.new(Settings.new(**settings, environment: {}), self)
    end

    def headers = @worker["headers"]

    def run
      %w[INT TERM HUP].each { |name| trap(name, "IGNORE") } # service managers signal every process; the worker decides
      say(ready: true)
      while Process.ppid == @parent # EOF is not enough, because a fork of the worker may hold the pipe open
        if $stdin.wait_readable((due - Kathikon.now).clamp(0.0, LOOK))
          data = $stdin.read_nonblock(1 << 16, exception: false) or break
          hear(data) unless data == :wait_readable
        end
        beat if Kathikon.now >= due && !Keeper.state(@parent).match?(/\A[Tt]/) # let a suspended worker's leases expire
      end
      speak_for_the_dead
    end

    # Returns the fields of /proc/PID/stat starting with the process state, or "" if they are
    # unavailable.
    def self.state(process)
      File.read("/proc/#{process}/stat").rpartition(") ").last
    rescue SystemCallError
      ""
    end

    # Kills a session leader and its descendants: first the leader's process group, then all other
    # processes in the session.
    def self.end_session(leader)
      others = Dir.glob("[0-9]*", base: "/proc").select { |process| state(process).split[3] == leader.to_s }
      [-leader, *others.map(&:to_i)].each do |process|
        Process.kill(:KILL, process)
      rescue SystemCallError
        nil # already exited
      end
    end

    private

    def hear(data)
      *lines, @heard = (@heard + data).split("\n", -1)
      return if lines.empty?
      worker = JSON.parse(lines.last)
      @sent_at = @asked_at = Kathikon.now if worker["session"] != @worker["session"]
      @worker, @unheard, @warned = worker, nil, false
    end

    def say(words)
      return if @unheard
      @unheard = Kathikon.now
      $stdout.write(JSON.generate(words), "\n")
    rescue Errno::EPIPE
      nil # the main loop detects that the worker has exited
    end

    def due = @worker["session"] ? @sent_at + [@worker["every"], @ask].min : Float::INFINITY

    def call(method, path, body = nil) = @transport.call(method, path, body, timeout: @worker["every"].clamp(1.0, SILENCE))

    def beat
      @sent_at, session, wish = Kathikon.now, "/v1/sessions/#{@worker["session"]}", nil
      if @sent_at >= @asked_at + @ask
        said = call("PUT", session, @worker["who"])
        @asked_at, wish = @sent_at, said["wish"]
        return say(over: @worker["session"]) if said["number"] != @worker["number"]
      end
      jobs = call("POST", "#{session}/heartbeat")["jobs"]
      stand_in(@sent_at - @unheard, jobs) if @unheard
      say(at: @sent_at, jobs: jobs, wish: wish)
    rescue NotFound, Conflict
      say(over: @worker["session"])
    rescue StandardError => e
      @sent_at = Kathikon.now - [0, @worker["every"] - 1].max # retry in one second
      say(trouble: e.message)
    end

    def stand_in(held_up, jobs)
      warn "kathikon: a handler has held up its worker for #{held_up.round} s; process: true would help" if held_up >= HELD_UP && !@warned
      @warned = held_up >= HELD_UP
      late = @worker["limits"].filter_map { |token, at| token if Kathikon.now >= at + 1 }
      fail_all(jobs.select { |job| late.include?(job["token"]) }, "time limit")
      fail_all(jobs, "the worker hangs") if held_up >= HANGS
    end

    def speak_for_the_dead
      @worker["groups"]&.each { |leader| Keeper.end_session(leader) }
      limit, session = Kathikon.now + LAST_WORDS, "/v1/sessions/#{@worker["session"]}"
      return unless @worker["session"]
      begin
        jobs = call("POST", "#{session}/heartbeat")["jobs"]
        fail_all(jobs, "the worker's process ended") unless @worker["ends"]
        call("DELETE", session)
      rescue Unavailable, OutcomeUnknown
        sleep(LOOK)
        retry if Kathikon.now < limit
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
  class Beside
    ASK = 20.0 # seconds between polls for a control request
    # The command line omits the application's name, so that `pkill -f` aimed at the worker does not
    # match the watchdog.
    START = "Process.setsid; $stdout.sync = true; require 'json'; file, given = JSON.parse($stdin.gets, symbolize_names: true); " \
            "require file; Kathikon::Keeper.new(*given).run"

    def initialize(settings)
      files = settings.tls.values.map { |file| file && File.expand_path(file) }
      url = settings.nodes.map { |node| "http#{"s" if node.tls}://#{node}" }.join(",")
      @given = [Process.pid, ASK, { url: url, tls_ca: files[0], tls_cert: files[1], tls_key: files[2] }]
    end

    def listen
      start unless @from
      line = @from.gets
      return JSON.parse(line) if line
      Kathikon.logger.warn("the process that renews leases has ended; another one begins")
      close
      sleep(0.1)
      listen
    end

    # Sends the worker's state without blocking. If the pipe is full, only the newest unsent state
    # is kept.
    def tell(words)
      @next = "#{JSON.generate(words)}\n"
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
    end
  end
end
