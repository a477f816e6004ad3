# The conformance producer for the Elixir package.

# These two modules imitate OpenTelemetry, which also keeps the current span in the process dictionary.
defmodule :opentelemetry do
  def get_tracer(_), do: nil
end

defmodule :otel_propagator_text_map do
  def inject(_, []), do: Process.get(:trace_headers, [])
end

defmodule Producer do
  def main do
    {:ok, _} = Application.ensure_all_started(:kathikon)
    Code.ensure_loaded!(:opentelemetry)
    log_to_stderr()
    :ok = :inet_db.res_option(:resolv_conf, ~c"")
    :ok = :inet_db.res_option(:nameservers, [{{127, 0, 0, 1}, String.to_integer(System.fetch_env!("DNS_PORT"))}])
    :inet_db.set_cache_size(0)
    :inet_db.set_lookup([:dns])

    for line <- IO.stream(:stdio, :line) do
      {:ok, command} = Kathikon.JSON.decode(line)
      respond(command)
    end
  end

  defp respond(%{"call" => call, "with" => given}) do
    {name, opts} = given |> Enum.map(&argument/1) |> Keyword.pop(:name)
    IO.puts(Kathikon.JSON.encode!(plain(manage(String.to_atom(call), name, opts))))
  rescue
    error in ArgumentError -> IO.puts(Kathikon.JSON.encode!("invalid: #{error.message}"))
  end

  defp respond(%{"do" => action, "jobs" => jobs, "trace" => headers}) do
    Process.put(:trace_headers, headers)
    jobs = for job <- jobs, do: Kathikon.Job.build(job["task"], job["args"], Enum.map(job["options"], &option/1))

    case if(action == "bulk", do: Kathikon.insert_all(jobs), else: Kathikon.insert(hd(jobs))) do
      {:ok, made} -> IO.puts(Map.get(made, :outcome, :stored))
      {:error, %{reason: :unknown} = error} -> IO.puts("unknown: #{error.message}")
      {:error, error} -> IO.puts(error.reason)
    end
  end

  defp manage(:result, _, id: id), do: with({:error, %{status: 401}} <- Kathikon.result(id), do: "refused")
  defp manage(:wait, _, id: id), do: Kathikon.wait(%Kathikon.Job{id: id})
  defp manage(:batch, _, opts), do: Kathikon.batch(opts, fn _ -> :ok end)

  defp manage(:submit, _, opts) do
    [defaults, options, copy, beside] =
      for part <- ~w(defaults options copy beside)a, do: Enum.map(opts[part] || [], &option/1)

    {:module, task, _, _} =
      defmodule :"t#{System.unique_integer([:positive])}" do
        use Kathikon.Worker, defaults
        def perform(_), do: :ok
      end

    job = Kathikon.Job.build(task, %{}, options ++ Keyword.take(opts, [:id]))
    with {:ok, job} <- Kathikon.insert(job, copy ++ beside), do: job.id
  end

  defp manage(:results, _, opts) do
    for id <- opts[:endless], do: spawn(fn -> Kathikon.result(id) end)
    waits = for id <- opts[:ids], do: Task.async(fn -> Kathikon.result(id) end)
    {:ok, _} = Kathikon.insert("t", %{}, queue: opts[:queue])
    Task.await_many(waits, :infinity)
  end

  defp manage(:first, _, opts), do: Enum.at(Kathikon.Jobs.stream(opts), 0)
  defp manage(call, _, opts) when call in [:list, :full], do: Kathikon.Jobs.stream([{:full, call == :full} | opts])
  defp manage(call, _, opts) when call in ~w(declare queues schedules workers)a, do: apply(Kathikon.Admin, call, [opts])
  defp manage(call, nil, opts), do: apply(Kathikon.Jobs, call, [opts])
  defp manage(call, name, opts), do: apply(Kathikon.Admin, call, [name, opts])

  defp argument({"schedules", all}),
    do:
      {:schedules,
       for({name, rule} <- all, do: {name, [{:job, Kathikon.Job.build("t", %{})} | Enum.map(rule, &option/1)]})}

  defp argument({"queues", all}),
    do: {:queues, for({name, settings} <- all, do: {name, Enum.map(settings, &argument/1)})}

  defp argument({"rate", [count, seconds]}), do: {:rate, {count, seconds}}
  defp argument({"states", states}), do: {:states, Enum.map(states, &String.to_atom/1)}
  defp argument({"task", name}), do: {:worker, name}
  defp argument(other), do: option(other)

  defp plain(:ok), do: nil
  defp plain({:ok, value}), do: plain(value)
  defp plain({:error, %{reason: :result_dropped} = error}), do: "dropped: #{error.message}"
  defp plain({:error, error}), do: "#{error.reason}: #{error.message}"
  defp plain({action, kind, name}), do: %{action: action, kind: kind, name: name}
  defp plain(%Kathikon.Job{} = job), do: Map.take(job, [:id, :state, :args])
  defp plain(rows) when is_list(rows) or is_function(rows) or is_struct(rows, Stream), do: Enum.map(rows, &plain/1)
  defp plain(value), do: value

  defp log_to_stderr do
    Enum.each(:logger.get_handler_ids(), &:logger.remove_handler/1)
    :ok = :logger.add_handler(:stderr, :logger_std_h, %{config: %{type: :standard_error}})
  end

  defp option({"at", time}), do: {:schedule_at, DateTime.from_unix!(time)}
  defp option({"expires_at", time}), do: {:expires_at, DateTime.from_unix!(time)}
  defp option({"delay", seconds}), do: {:schedule_in, seconds}
  defp option({"group_rate", [count, seconds]}), do: {:group_rate, {count, seconds}}
  defp option({"unique_until", word}) when is_binary(word), do: {:unique_until, String.to_atom(word)}
  defp option({name, value}), do: {String.to_atom(name), value}
end
