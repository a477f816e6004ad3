# frozen_string_literal: true

require "rbconfig"
require_relative "../base/logs"
require_relative "../transport/transport"

module Kathikon
  # The worker's handle on the watchdog process. It starts the process, and restarts the process if
  # it dies.
  class Supervisor
    STARTS_MAX = 10 # consecutive starts without a message from the process
    # The command line omits the application's name, so that `pkill -f` aimed at the worker does not
    # match the watchdog.
    START = "Process.setsid; $stdout.sync = true; require 'json'; files, given = JSON.parse($stdin.binmode.gets, symbolize_names: true); " \
            "files.each { |path, text| eval(text, TOPLEVEL_BINDING.dup, path) }; Kathikon::Watchdog.new(*given).run"

    # Adds a file's source after the sources of the files that it requires, and returns `sources`.
    def self.add_source(path, sources)
      sources[path] ||= File.read(path, encoding: "UTF-8").gsub(/^require_relative "(.+)"/) do
        add_source(File.expand_path("../#{Regexp.last_match(1)}.rb", path), sources)
        ""
      end
      sources
    end

    # The watchdog's program is read now, because a deploy may replace or remove the gem before a
    # watchdog starts.
    SOURCES = add_source(File.expand_path("process.rb", __dir__), {}).to_a.freeze

    # `pools` has the Settings of each pool.
    def initialize(pools)
      @given, @lock, @unsent = [Process.pid, pools.map { |settings| connection_of(settings) }], Mutex.new, {}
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

    # Sends a pool's state without blocking. If the pipe is full, only each pool's newest unsent state
    # is kept.
    def update(index, state, key = index)
      @lock.synchronize do
        @unsent[key] = "#{JSON.generate([index, state])}\n"
        flush(@to) if @to
      end
    rescue SystemCallError, IOError
      nil # `listen` detects a dead watchdog
    end

    # Asks for the time of a pool's latest renewal. The answer has `asked` and the fields of WatchedSession#renewal.
    def ask(index, now) = update(index, { asked: now }, [:ask, index])

    # Closes the pipes and kills the watchdog. With `at_once: false`, the watchdog stays alive to
    # close the sessions itself. The kill is safe because a process id is not reused until the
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

    def connection_of(settings)
      files = %i[tls_ca tls_cert tls_key].zip(settings.tls.values).to_h
      { url: settings.nodes.map { |node| "http#{"s" if node.tls}://#{node}" }.join(","), **files }
    end

    def flush(pipe)
      until @out.empty? && @unsent.empty?
        @out = @unsent.shift.last if @out.empty?
        written = pipe.write_nonblock(@out, exception: false)
        return unless written.is_a?(Integer)
        @out = @out.byteslice(written..)
      end
    end

    def start
      (theirs, to), (@from, theirs_to) = IO.pipe, IO.pipe
      @process = spawn({ "RUBYOPT" => nil, "RUBYLIB" => nil }, RbConfig.ruby, "--disable-gems", "-e", START, in: theirs, out: theirs_to)
      [theirs, theirs_to].each(&:close)
      to.puts(JSON.generate([SOURCES, @given]))
      @lock.synchronize { @out, @to = +"", to }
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
