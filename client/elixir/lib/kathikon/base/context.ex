defmodule Kathikon.Context do
  @moduledoc false
  # Dynamically scoped values, such as the running job. A value is visible to the process that binds
  # it, and to each Task that this process starts.

  # Binds the value while the function runs, and returns the function's result.
  @spec bind(term(), term(), (() -> result)) :: result when result: term()
  def bind(name, value, function) do
    previous = Process.put({__MODULE__, name}, value)

    try do
      function.()
    after
      if previous, do: Process.put({__MODULE__, name}, previous), else: Process.delete({__MODULE__, name})
    end
  end

  # Returns the value that this process or its nearest caller has bound, or nil.
  @spec get(term()) :: term()
  def get(name) do
    key = {__MODULE__, name}
    Process.get(key) || Enum.find_value(Process.get(:"$callers", []), &of_caller(&1, key))
  end

  defp of_caller(pid, key) when is_pid(pid) and node(pid) == node() do
    with {:dictionary, values} <- Process.info(pid, :dictionary), {_, value} <- List.keyfind(values, key, 0), do: value
  end

  defp of_caller(_, _), do: nil
end
