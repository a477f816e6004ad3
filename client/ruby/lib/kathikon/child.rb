# frozen_string_literal: true

require_relative "keeper"
require_relative "outcome"
require_relative "signals"

module Kathikon
  # The process of one job: a fork that leads a session, so that what it starts ends with it.
  class Child
    LOOK = 0.1 # so often it is looked whether the job should stop, and whether a silent process lives
    WORDS_MAX = 2 * Ends::RESULT_BYTES

    attr_reader :pid, :how # it ended; known after `run`

    # The block does the job there, and gives what has become of it, as JSON can have it.
    def initialize(attempt, &work)
      @attempt = attempt
      @pipe, theirs = UNIXSocket.pair(:SEQPACKET) # what is sent at once comes at once
      @pid = fork { serve(theirs, work) }
      theirs.close
    end

    # What the block has given, or nil if the process has died or had to stop. It does not begin before.
    def run
      @pipe.send("begin", 0)
      while (said = listen)
        return said[:end] if said.key?(:end)
        return if @attempt.stop_reason
        @attempt.progress(*said[:progress])
      end
    rescue SystemCallError
      nil # it has ended
    ensure
      Keeper.end_session(@pid)
      @pipe.close
      @how = how_it_ended
    end

    private

    # Its side of the pipe may live on, in a fork of it. A dead one is not waited for here, so that its number stays its own.
    def listen
      dead = false
      until @pipe.wait_readable(LOOK)
        return if dead || @attempt.stop_reason
        dead = Keeper.state(@pid).start_with?("Z")
      end
      said = @pipe.recv(WORDS_MAX)
      JSON.parse(said, symbolize_names: true) unless said.to_s.empty?
    end

    def how_it_ended
      status = Process.wait2(@pid).last
      status.signaled? ? "SIG#{Signal.signame(status.termsig)}" : "exit code #{status.exitstatus}"
    rescue Errno::ECHILD
      "how is unknown, since this program waits for all of its processes"
    end

    def serve(pipe, work)
      Signals.catch { nil } # a service manager signals all processes of a service, and the worker decides when this one exits
      Process.setsid
      pipe.recv(WORDS_MAX).to_s.empty? && exit!(0)
      @attempt.say = ->(word) { pipe.send(JSON.generate(progress: word), 0) }
      pipe.send(JSON.generate(end: work.call), 0)
      [$stdout, $stderr].each(&:flush)
    ensure
      exit!(0)
    end
  end
end
