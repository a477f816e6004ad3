defmodule Kathikon.Signals do
  @moduledoc false
  # The shutdown state that all workers of a program share. A supervisor stops its children one at a
  # time, so without this state each worker would keep claiming until its turn, and then start a
  # separate grace period.
  #
  # SIGTERM announces the shutdown. The grace period begins when the VM starts to stop, which by
  # default is the same moment. If the program handles SIGTERM itself, the grace period begins when
  # the program stops its first worker. A second SIGTERM ends the grace period.

  @signals {__MODULE__, :signals}
  @grace_began {__MODULE__, :grace_began}
  # npm forwards its copy of a signal within this time.
  @copy_ms 250

  # Starts to watch for SIGTERM. The program's other signal handlers still run.
  @spec watch() :: term()
  def watch, do: System.trap_signal(:sigterm, __MODULE__, &note_signal/0)

  defp note_signal do
    under_npm? = System.get_env("npm_lifecycle_event") != nil
    :persistent_term.put(@signals, add_signal(signals(), System.monotonic_time(:millisecond), under_npm?))
  end

  # Returns the times of the first two signals, without the copy that npm forwards when its process group is signaled.
  @spec add_signal([integer()], integer(), boolean()) :: [integer()]
  def add_signal([first], now, true = _under_npm?) when now < first + @copy_ms, do: [first]
  def add_signal(times, now, _under_npm?), do: Enum.take(times ++ [now], 2)

  @spec announced?() :: boolean()
  def announced?, do: signals() != [] or :persistent_term.get(@grace_began, nil) != nil

  # Returns whether a second SIGTERM has arrived.
  @spec forced?() :: boolean()
  def forced?, do: length(signals()) > 1

  defp signals, do: :persistent_term.get(@signals, [])

  # Returns the monotonic time in milliseconds at which the grace period began, or nil. The VM sends
  # no notification for System.stop/1, so workers poll this function.
  @spec grace_began() :: integer() | nil
  def grace_began do
    if match?({:stopping, _}, :init.get_status()), do: begin_grace(), else: :persistent_term.get(@grace_began, nil)
  end

  # Begins the grace period unless it has begun already, and returns when it began.
  @spec begin_grace() :: integer()
  def begin_grace do
    began = :persistent_term.get(@grace_began, System.monotonic_time(:millisecond))
    :persistent_term.put(@grace_began, began)
    began
  end
end
