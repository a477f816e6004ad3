defmodule Kathikon.Health do
  @moduledoc false
  # The file whose existence and age tell a probe that a worker is alive.
  require Logger
  alias Kathikon.{Job, Options}

  @every_ms 2000

  # `path` is nil if the worker has no health file.
  defstruct [:path, started: false, warned: false]
  @type t() :: %__MODULE__{}

  # Returns the absolute path. Raises ArgumentError if the file could not be created.
  @spec check!(term()) :: String.t()
  def check!(path) do
    path = path |> Options.check!(:health_file, "a path", &is_binary/1) |> Path.expand()
    # A probe must not see the file itself yet.
    trial = Path.join(Path.dirname(path), ".kathikon-" <> Job.new_id())
    replaceable = with {:ok, stat} <- File.lstat(path), do: stat.type == :regular, else: ({_, why} -> why == :enoent)
    usable = replaceable and File.write(trial, "") == :ok and File.rm(trial) == :ok
    Options.check!(path, :health_file, "a regular file in a writable directory", fn _ -> usable end)
  end

  # Returns the initial state, and removes the file that a killed worker has left.
  @spec new(String.t() | nil) :: t()
  def new(path), do: tap(%__MODULE__{path: path}, &remove/1)

  # Creates the file. From then on, the calling process receives :touch whenever it must call touch/1.
  @spec start(t()) :: t()
  def start(h), do: if(h.started or h.path == nil, do: h, else: touch(%{h | started: true}))

  @spec touch(t()) :: t()
  def touch(h) do
    Process.send_after(self(), :touch, @every_ms)

    case File.write(h.path, "", [:raw]) do
      {:error, why} when not h.warned ->
        Logger.warning("kathikon: cannot update the health file #{h.path}: #{:file.format_error(why)}")
        %{h | warned: true}

      _ ->
        h
    end
  end

  @spec remove(t()) :: term()
  def remove(h), do: h.path && File.rm(h.path)
end
