defmodule Kathikon.Options do
  @moduledoc false
  # Validation of options, and conversion of durations to the cluster's units and limits.

  @rate_advice "a rate limit is a queue setting, as in `kathikon queues set mail --rate 100/1m`"
  # The longest delay that the cluster accepts: ten years.
  @delay_seconds_max 315_360_000

  # Returns the options. Raises ArgumentError if one of them is not in `known`.
  @spec validate!(keyword(), [atom()]) :: keyword()
  def validate!(options, known) do
    if not Keyword.keyword?(options), do: raise(ArgumentError, "expected a keyword list, got: #{inspect(options)}")
    for {name, _} <- options, name not in known, do: raise(ArgumentError, unknown(name, known))
    options
  end

  # Returns the message for an unknown option, which suggests the most similar known option.
  defp unknown(name, known) do
    {similarity, nearest} = known |> Enum.map(&{String.jaro_distance("#{name}", "#{&1}"), &1}) |> Enum.max()
    hint = "did you mean #{inspect(nearest)}?#{if similarity <= 0.75, do: " The options are #{Enum.join(known, ", ")}"}"
    hint = if name == :timeout and :lease in known, do: "to limit a job's run time, use time_limit", else: hint
    hint = if name in [:rate, :rate_limit] and :rate not in known, do: @rate_advice, else: hint
    "unknown option #{inspect(name)}; #{hint}"
  end

  # Returns the value if `valid?` accepts it. Raises ArgumentError otherwise.
  @spec check!(value, atom() | String.t(), String.t(), (value -> as_boolean(term()))) :: value when value: term()
  def check!(value, name, expected, valid?) do
    if valid?.(value), do: value, else: raise(ArgumentError, "#{name}: expected #{expected}, got: #{inspect(value)}")
  end

  # Returns a name as a string. Raises ArgumentError if it is nil or empty.
  @spec text!(term(), atom()) :: String.t()
  def text!(value, name) do
    valid? = &(&1 not in [nil, "", :""] and (is_binary(&1) or is_atom(&1) or is_integer(&1)))
    to_string(check!(value, name, "a non-empty string", valid?))
  end

  # Returns the client for a call. Raises ArgumentError unless the call's other options are in `known`.
  @spec client!(keyword(), [atom()]) :: Kathikon.Client.t()
  def client!(options, known),
    do: validate!(options, [:client | known])[:client] || Kathikon.Client.default()

  # Converts an option from seconds to milliseconds. Raises ArgumentError unless it is a number.
  @spec ms!(term(), atom()) :: integer()
  def ms!(seconds, name), do: round(check!(seconds, name, "a number of seconds", &is_number/1) * 1000)

  # Converts a delay from seconds to milliseconds, clamped to the range that the cluster accepts.
  @spec delay_ms(number()) :: non_neg_integer()
  def delay_ms(seconds) when is_number(seconds), do: round(min(max(seconds, 0), @delay_seconds_max) * 1000)
end
