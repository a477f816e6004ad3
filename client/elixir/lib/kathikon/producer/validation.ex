defmodule Kathikon.Validation do
  @moduledoc false
  # The cluster's rules for a new job. Only the spool applies them, because a node checks every other job.
  alias Kathikon.JSON

  @day_ms 86_400_000
  @delay_ms_max 3650 * @day_ms
  @time_ms_max 253_402_300_799_999
  @rules %{
    "id" => :id,
    "worker" => {:text, 255},
    "queue" => :queue,
    "args" => {:json, 1_048_576},
    "meta" => {:json, 4096},
    "priority" => {:integer, 0, 65_535},
    "max_attempts" => {:integer, 1, 65_535},
    "lease_ms" => {:integer, 1000, @day_ms},
    "schedule_in_ms" => {:integer, 0, @delay_ms_max},
    "schedule_at_ms" => {:time, 0},
    "tags" => {:list, 16, {:text, 64}},
    "unique_key" => {:text, 255},
    "unique_until" => :until,
    "unique_replace" => {:one_of, [true, false]},
    "after" => {:list, 64, :id},
    "if_failed" => {:one_of, ~w(cancel run wait)},
    "group" => {:text, 128},
    "group_limit" => {:integer, 1, 65_535},
    "group_ordered" => {:one_of, [true, false]},
    "group_rate_count" => {:integer, 1, 1_000_000},
    "group_rate_period_ms" => {:integer, 1, 31 * @day_ms},
    "expires_in_ms" => {:integer, 1, @delay_ms_max},
    "expires_at_ms" => {:time, 1}
  }
  @needs %{
    "unique_until" => "unique_key",
    "unique_replace" => "unique_key",
    "if_failed" => "after",
    "group_limit" => "group",
    "group_ordered" => "group",
    "group_rate_count" => "group"
  }
  @excludes %{"group_limit" => "group_ordered", "expires_at_ms" => "expires_in_ms"}

  # Returns the field and the reason for which a node would reject this request body, or nil.
  @spec problem(map()) :: {String.t(), String.t()} | nil
  def problem(body) do
    {:ok, options} = body |> Map.drop([:args, :meta]) |> JSON.encode!("job") |> JSON.decode()
    body = Map.merge(options, %{"args" => body.args, "meta" => body[:meta]})

    Enum.find_value(@rules, fn {field, rule} ->
      {value, needed} = {body[field], @needs[field]}

      cond do
        value == nil -> nil
        not valid?(rule, value) -> {field, "expected #{expected(rule)}#{advice(field)}"}
        needed && !body[needed] && value not in [false, "done"] -> {needed, "is required with #{field}"}
        body[@excludes[field]] -> {field, "cannot be combined with #{@excludes[field]}"}
        true -> nil
      end
    end) || expiry_problem(body)
  end

  defp expiry_problem(%{"expires_in_ms" => expires_in} = body) when is_number(expires_in) do
    at = body["schedule_at_ms"] || 0
    delay = if at == 0, do: body["schedule_in_ms"] || 0, else: at - System.os_time(:millisecond)

    if delay >= expires_in,
      do: {"expires_in_ms", "must be longer than the job's delay, because it counts from the enqueue"}
  end

  defp expiry_problem(_), do: nil

  defp advice("id"), do: "; for any other value, use the option key"
  defp advice(_), do: ""

  # A node also accepts an integer in a string.
  defp valid?(rule, text) when elem(rule, 0) in [:integer, :time] and is_binary(text),
    do: text =~ ~r/\A0*\d{1,20}(\.0+)?\z/ and valid?(rule, elem(Integer.parse(text), 0))

  defp valid?({:integer, low, high}, n), do: is_number(n) and n >= low and n <= high and n == trunc(n)
  # A node rejects milliseconds that look like seconds.
  defp valid?({:time, low}, ms), do: valid?({:integer, low, @time_ms_max}, ms) and (ms < 1.0e9 or ms >= 1.0e11)
  defp valid?({:json, size}, value), do: byte_size(JSON.encode!(value, "job")) <= size

  defp valid?({:list, count, rule}, all),
    do: is_list(all) and length(all) <= count and Enum.all?(all, &valid?(rule, &1))

  defp valid?({:one_of, values}, value), do: value in values
  defp valid?(:until, ms) when is_number(ms), do: valid?({:integer, 1, @delay_ms_max}, ms)
  defp valid?(_, value) when not is_binary(value), do: false
  defp valid?({:text, size}, text), do: byte_size(text) <= size and text =~ ~r/\A[^\x00-\x1f\x7f]+\z/
  defp valid?(:until, text), do: text =~ ~r/\A(start|done|\s*0*[1-9]\d*\s*(ms|sec|min|[smhdw])\s*)\z/
  defp valid?(:id, text), do: text =~ ~r/\A(?![0-]*\z)([0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){4}[0-9a-f]{8})\z/i
  defp valid?(:queue, text), do: text =~ ~r"\A[\s\x{200b}\x{feff}]*+[A-Za-z0-9._:/-]{0,128}[\s\x{200b}\x{feff}]*\z"u

  defp expected({:integer, low, high}), do: "an integer from #{low} to #{high}"
  defp expected({:time, _}), do: "a time from 1974 to 9999"
  defp expected({:json, size}), do: "at most #{size} bytes of JSON"
  defp expected({:list, count, rule}), do: "at most #{count} items, each #{expected(rule)}"
  defp expected({:one_of, values}), do: "one of #{Enum.join(values, ", ")}"
  defp expected({:text, size}), do: "1 to #{size} bytes of printable UTF-8"
  defp expected(:until), do: ":start, :done or a duration of at most 10 years"
  defp expected(:id), do: "32 hex digits or a UUID"
  defp expected(:queue), do: "at most 128 characters from A-Z a-z 0-9 . _ : / -"
end
