# frozen_string_literal: true

module Kathikon
  # Traps the shutdown signals for one process, without passing that on to its forks.
  module Signals
    # Calls the block with the name of each SIGTERM, SIGINT and SIGHUP that this process receives. Returns the previous handlers by name.
    #
    # A fork inherits the traps, and would survive the SIGTERM with which a task stops it. So in a fork a trap restores the previous handler
    # and sends the signal again. Unlike a reset after the fork, this also covers a signal that arrives first.
    def self.catch
      owner = Process.pid
      %w[TERM INT HUP].to_h do |name|
        previous = trap(name) do
          next yield(name) if Process.pid == owner
          trap(name, previous || "DEFAULT")
          Process.kill(name, Process.pid)
        end
        trap(name, previous) if name == "HUP" && previous == "IGNORE" # nohup
        [name, previous || "DEFAULT"]
      end
    end
  end
end
