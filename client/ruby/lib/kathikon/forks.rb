# frozen_string_literal: true

module Kathikon
  # Ends a handler's fork when it leaves the handler. After `fork` without a block, both processes return through the worker's code, where
  # the child would commit or roll back the job's transaction, or report on the job.
  module Forks
    class << self
      # Returns the value of the block, but only in the process that called this. A fork exits instead.
      def boundary
        pid = Process.pid
        yield
      ensure
        leave($!) unless Process.pid == pid
      end

      private

      # Exits as Ruby does after this exception, but without the at_exit blocks, which belong to the worker.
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
