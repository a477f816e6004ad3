# frozen_string_literal: true

module Kathikon
  # Traps the shutdown signals in one process without affecting its forks.
  module Signals
    COPY_TIME = 0.25 # npm forwards its copy of a signal within this many seconds

    # Returns whether a signal is the copy that npm forwards when its process group is signaled. `first_at` starts empty.
    def self.copy?(name, first_at, now)
      is_repeated = first_at.key?(name)
      first_at[name] ||= now
      is_repeated && ENV.key?("npm_lifecycle_event") && now < first_at[name] + COPY_TIME
    end

    # Calls the block with the name of each SIGTERM, SIGINT and SIGHUP that this process receives.
    # Returns the previous handlers by name.
    #
    # A fork inherits the traps, so it would survive a SIGTERM from the task that started it. In a
    # fork, the trap therefore restores the previous handler and sends the signal again. Resetting
    # the traps after the fork would miss a signal that arrives before the reset.
    def self.catch
      owner = Process.pid
      %w[TERM INT HUP].to_h do |name|
        previous = trap(name) do
          next yield(name) if Process.pid == owner
          trap(name, previous || "DEFAULT")
          Process.kill(name, Process.pid)
        end
        trap(name, previous) if name == "HUP" && previous == "IGNORE" # respect nohup
        [name, previous || "DEFAULT"]
      end
    end
  end
end
