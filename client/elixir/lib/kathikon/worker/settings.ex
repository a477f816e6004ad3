defmodule Kathikon.Settings do
  @moduledoc false
  # Validates a worker's options at startup, and converts them to the engine's settings.
  require Logger
  import Kathikon.Options, only: [check!: 4]
  alias Kathikon.{Health, Job, JSON, Options, Plan, Text, Trouble}

  @defaults [name: "elixir", prefetch: 0, grace: 8, lasts: true]
  @options [:workers, :queues, :client, :around, :concurrency, :health_file] ++ Keyword.keys(@defaults)
  # Longer waits exceed the range of a supervisor's shutdown timeout.
  @grace_seconds_max 4_000_000
  # The cluster's limits on a session's lifetime.
  @ttl_ms 2000..86_400_000
  @deploy_wait_ms 0..86_400_000

  @spec new!(keyword()) :: keyword()
  def new!(options) do
    options = Keyword.merge(@defaults, Options.validate!(options, @options))
    workers = options[:workers] || raise(ArgumentError, "the :workers option is required")
    by_name = workers |> check!(:workers, "a list of modules", &Enumerable.impl_for/1) |> Enum.reduce(%{}, &add!/2)
    {:ok, host} = :inet.gethostname()
    [name, host] = Enum.map([options[:name], host], &JSON.valid("#{&1}", 64))
    who = %{name: name, host: host, pid: String.to_integer(System.pid()), tasks: Map.keys(by_name)}

    [
      pools: Plan.plan!(options),
      health_file: if(options[:health_file], do: Health.check!(options[:health_file])),
      who: Map.merge(who, milliseconds!(:ttl_ms, "KATHIKON_SESSION_TTL_MS", @ttl_ms)),
      trouble: struct!(Trouble, milliseconds!(:deploy_wait_ms, "KATHIKON_DEPLOY_WAIT_MS", @deploy_wait_ms)),
      workers: by_name,
      prefetch: check!(options[:prefetch], :prefetch, "a number of jobs", &(is_integer(&1) and &1 >= 0)),
      around: around!(options[:around]),
      grace_ms: grace_ms(options[:grace]),
      lasts: options[:lasts]
    ]
  end

  @spec around!(term()) :: Kathikon.around()
  def around!(hook), do: check!(hook, :around, "a function with 2 arguments", &(&1 == nil or is_function(&1, 2)))

  # Logs how a worker chooses between its queues, if it has several.
  @spec log_queues([String.t()]) :: :ok
  def log_queues([_, _ | _] = queues) do
    list = Enum.join(queues, ", ")
    Logger.info("kathikon: serving queues #{list} #{if list =~ "=", do: "by weight", else: "in strict order"}")
  end

  def log_queues(_), do: :ok

  # Returns a map from `key` to the variable's value, or an empty map if the variable is not set.
  defp milliseconds!(key, name, range) do
    text = Text.variable!(name) || ""
    ms = with {ms, ""} <- Integer.parse(text), do: ms, else: (_ -> text)
    expected = "an integer from #{range.first} to #{range.last}"
    if text == "", do: %{}, else: %{key => check!(ms, name, expected, &(&1 in range))}
  end

  defp grace_ms(seconds) do
    valid? = &(is_number(&1) and &1 >= 0 and &1 <= @grace_seconds_max)
    round(1000 * check!(seconds, :grace, "0 to #{@grace_seconds_max} seconds", valid?))
  end

  defp add!(module, by_name) do
    if not Job.worker_module?(module),
      do: raise(ArgumentError, "#{inspect(module)} is not a worker module; add `use Kathikon.Worker`")

    Map.update(by_name, Job.name(module), module, fn
      ^module -> module
      other -> raise ArgumentError, "task #{Job.name(module)} has two different handlers: #{inspect([other, module])}"
    end)
  end
end
