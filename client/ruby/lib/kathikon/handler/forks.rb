# frozen_string_literal: true

module Kathikon
  # Terminates a process that a handler forked when that process leaves the handler. After `fork`
  # without a block, both processes would return into the worker's code. The child could then commit
  # or roll back the job's transaction, or report the job's outcome.
  module Forks
    class << self
      # Returns the block's value in the calling process. A process forked inside the block exits
      # instead.
      def boundary
        pid = Process.pid
        yield
      ensure
        leave($!) unless Process.pid == pid
      end

      private

      # Exits as Ruby would after this exception, but skips the worker's at_exit blocks.
      def leave(error)
        warn error.full_message if error && !error.is_a?(SystemExit) && !error.is_a?(SignalException)
        [$stdout, $stderr].each(&:flush)
        return unless error.is_a?(SignalException)
        trap(error.signo, "SYSTEM_DEFAULT")
        Process.kill(error.signo, Process.pid)
      ensure
        exit!(error.is_a?(SystemExit) ? error.status : error.nil?)
      end
    end
  end
end
