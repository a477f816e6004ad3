defmodule Kathikon.Reason do
  @moduledoc false
  # Formats the reason for a failed attempt: the error, then its causes, then its stack trace.
  # Elixir exceptions have no standard field for a cause, so each exception in a field is a cause.
  alias Kathikon.JSON

  @depth_max 4
  @causes_max 8
  # These limits keep a long message from displacing the causes in the 4 KiB that the cluster stores.
  @message_bytes 1536
  @cause_bytes 256

  # Describes a value that was raised or thrown, or passed to exit/1.
  @spec caught(:error | :exit | :throw, term(), Exception.stacktrace()) :: String.t()
  def caught(kind, error, stacktrace) do
    banner = Exception.format_banner(kind, error, stacktrace)
    banner = if kind == :exit, do: with_exception(banner), else: banner
    with_causes(banner, error) <> "\n" <> Exception.format_stacktrace(stacktrace)
  end

  # Describes the exit reason of a process that was killed.
  @spec exited(term()) :: String.t()
  def exited(reason), do: "its process ended: " <> with_exception(Exception.format_exit(reason))

  # Appends the exception of a crashed process to the first line, because Elixir names it only on a later line.
  defp with_exception(text) do
    case Regex.run(~r/an exception was raised:\n +(\*\* [^\n]*)/, text) do
      [_, banner] -> String.replace(text, "\n", " #{JSON.valid(banner, @cause_bytes)}\n", global: false)
      nil -> text
    end
  end

  # Describes the reason that a handler returned.
  @spec returned(term()) :: String.t()
  def returned(reason) when is_binary(reason), do: reason
  def returned(reason) when is_exception(reason), do: with_causes(Exception.message(reason), reason)
  def returned(reason), do: inspect(reason)

  defp with_causes(message, error) do
    case error |> causes(@depth_max) |> Enum.take(@causes_max) do
      [] -> message
      causes -> Enum.join([JSON.valid(message, @message_bytes) | Enum.map(causes, &cause/1)], "\n")
    end
  end

  defp cause(error), do: "caused by: " <> JSON.valid(Exception.format_banner(:error, error), @cause_bytes)

  defp causes(error, depth) when is_exception(error) and depth > 0 do
    direct = error |> Map.values() |> Enum.flat_map(&exceptions/1) |> Enum.take(@causes_max)
    Enum.flat_map(direct, &[&1 | causes(&1, depth - 1)])
  end

  defp causes(_, _), do: []

  defp exceptions(value) when is_exception(value), do: [value]
  defp exceptions([first | rest]), do: exceptions(first) ++ exceptions(rest)
  defp exceptions(value) when is_tuple(value), do: exceptions(Tuple.to_list(value))
  defp exceptions(_), do: []
end
