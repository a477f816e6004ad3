defmodule Kathikon.Recorder do
  @moduledoc false
  # An in-memory substitute for the cluster, behind Kathikon.Testing. It answers the requests that
  # create jobs and batches, and can run the jobs in dependency order.
  alias Kathikon.{Attempt, Checkpoint, Context, DiscardHook, Error, Job, JSON, Outcome}

  # - jobs: the inserted jobs, newest first
  # - batches: the request body of each batch by id, with its "state" and its "callback" job
  # - ran: the jobs that have run or were cancelled, by id
  # - checkpoints: the checkpoint of each job, by the path of its route
  # - failures: the error reasons of the next inserts
  # - deduplicates: whether a job is dropped if its id was recorded before
  defstruct jobs: [], batches: %{}, ran: %{}, checkpoints: %{}, failures: [], deduplicates: false

  # Calls the function with a new recorder, which receives all requests of this process and its tasks.
  @spec record((pid() -> result)) :: result when result: term()
  def record(function) do
    with_agent(%__MODULE__{}, fn recorder ->
      fake = &respond(recorder, &1, &2, &3)
      Context.bind(:transport, fake, fn -> Context.bind(:recorder, recorder, fn -> function.(recorder) end) end)
    end)
  end

  defp with_agent(state, function) do
    {:ok, agent} = Agent.start_link(fn -> state end)

    try do
      function.(agent)
    after
      Process.unlink(agent)
      Agent.stop(agent)
    end
  end

  @spec current() :: pid() | nil
  def current, do: Context.get(:recorder)

  @spec jobs(pid()) :: [Job.t()]
  def jobs(recorder), do: Enum.reverse(state(recorder).jobs)

  @spec callbacks(pid()) :: [Job.t()]
  def callbacks(recorder),
    do: for({_, %{"callback" => %Job{} = job, "state" => "closed"}} <- state(recorder).batches, do: job)

  @spec deduplicate(pid()) :: :ok
  def deduplicate(recorder), do: update(recorder, &add_jobs(%{&1 | deduplicates: true}, []))

  @spec fail_next(pid(), :unavailable | :unknown) :: :ok
  def fail_next(recorder, reason) do
    deduplicate(recorder)
    update(recorder, &%{&1 | failures: &1.failures ++ [reason]})
  end

  defp state(recorder), do: Agent.get(recorder, & &1, :infinity)
  defp update(recorder, function), do: Agent.update(recorder, function, :infinity)

  # ---- Requests ----

  defp respond(recorder, "POST", "/v1/jobs", body) do
    lines = with {_, text} <- body, do: String.split(text, "\n"), else: (_ -> [JSON.encode!(body)])
    jobs = Enum.map(lines, &Job.from_request(decode(&1)))
    Agent.get_and_update(recorder, &insert(&1, jobs), :infinity)
  end

  defp respond(recorder, "POST", "/v1/batches", body) do
    batch = Map.put_new(decode(JSON.encode!(body)), "id", Job.new_id())
    callback = batch["job"] && Job.from_request(batch["job"])
    batch = Map.merge(batch, %{"state" => "open", "callback" => callback, "job_id" => callback && callback.id})
    update(recorder, &%{&1 | batches: Map.put_new(&1.batches, batch["id"], batch)})
    {:ok, Map.take(state(recorder).batches[batch["id"]], ["id", "state", "job_id"])}
  end

  defp respond(_, "POST", "/v1/jobs/retry", %{dry: true}),
    do: raise("counting jobs needs a real response; use Kathikon.Testing.node/1")

  defp respond(recorder, method, path, body) do
    %{batches: batches, checkpoints: checkpoints} = state(recorder)

    case {method, String.split(path, "/")} do
      {"POST", ["", "v1", "batches", _, "membership"]} ->
        {:ok, %{"missing" => [], "removed" => 0}}

      {"POST", ["", "v1", "batches", id, verb]} when is_map_key(batches, id) ->
        change = if verb == "close", do: &put_in(&1.batches[id]["state"], "closed"), else: &cancel(batches[id], &1)
        update(recorder, change)
        {:ok, %{}}

      {"GET", ["", "v1", "batches", id]} when is_map_key(batches, id) ->
        {:ok, Map.take(batches[id], ["id", "state", "job_id"])}

      {"PUT", ["", "v1", "jobs", _, "checkpoint"]} ->
        update(recorder, &put_in(&1.checkpoints[path], body[:checkpoint]))
        {:ok, %{}}

      {"GET", ["", "v1", "jobs", _, "checkpoint"]} ->
        {:ok, %{"checkpoint" => checkpoints[path]}}

      {"GET", _} ->
        raise "GET #{path} needs a real response; use Kathikon.Testing.node/1"

      _ ->
        {:ok, %{}}
    end
  end

  defp cancel(%{"id" => id} = batch, s),
    do: Enum.reduce(nested(batch, s), put_in(s.batches[id]["state"], "cancelled"), &cancel/2)

  # Returns the response and the new state.
  defp insert(%{failures: [reason | later]} = s, jobs) do
    error = %{Error.new(reason, "the test made this insert fail") | type: "#{reason}"}
    {{:error, error}, add_jobs(%{s | failures: later}, if(reason == :unknown, do: jobs, else: []))}
  end

  defp insert(before, jobs) do
    s = add_jobs(before, jobs)
    new = length(s.jobs) - length(before.jobs)
    first = %{"id" => hd(jobs).id, "state" => "#{hd(jobs).state}", "outcome" => if(new > 0, do: "new", else: "exists")}
    {{:ok, Map.merge(first, %{"new" => new, "exists" => length(jobs) - new, "errors" => []})}, s}
  end

  defp add_jobs(%{deduplicates: false} = s, jobs), do: %{s | jobs: Enum.reverse(jobs, s.jobs)}
  defp add_jobs(s, jobs), do: %{s | jobs: s.jobs |> Enum.reverse(jobs) |> Enum.uniq_by(& &1.id) |> Enum.reverse()}

  defp decode(text), do: with({:ok, value} <- JSON.decode(text), do: value)

  # ---- Running jobs ----

  # Runs each job that can run, and returns all jobs: first those that ran, in that order. `settings`
  # has the options of Kathikon.Testing.drain/2.
  @spec drain(pid(), map(), [Job.t()]) :: [Job.t()]
  def drain(recorder, %{limit: limit} = settings, done \\ []) do
    s = state(recorder)
    waiting = s.jobs |> Enum.reverse() |> Enum.uniq_by(& &1.id) |> Enum.reject(&is_map_key(s.ran, &1.id))

    case Enum.find_value(waiting, &next_step(&1, s)) || Enum.find_value(s.batches, &next_callback(elem(&1, 1), s)) do
      nil ->
        Enum.reverse(done, waiting)

      _ when map_size(s.ran) >= limit ->
        raise "more than #{limit} jobs ran; a job may be inserting itself. If not, raise the :limit option"

      {job, upstream} ->
        job = if upstream == :cancel, do: %{job | state: :cancelled}, else: run(job, upstream, settings)
        update(recorder, &put_in(&1.ran[job.id], job))
        drain(recorder, settings, [job | done])
    end
  end

  # Returns {job, upstream jobs} if the job can run, {job, :cancel}, or nil if the job must wait.
  defp next_step(job, s) do
    upstream = Enum.map(job.options[:after] || [], &s.ran[&1])

    cond do
      s.batches[job.options[:batch]]["state"] == "cancelled" -> {job, :cancel}
      not Enum.all?(upstream, &finished?/1) -> nil
      Enum.all?(upstream, &(&1.state == :completed)) or job.options[:if_failed] == "run" -> {job, upstream}
      job.options[:if_failed] != "wait" -> {job, :cancel}
      true -> nil
    end
  end

  defp next_callback(%{"callback" => job} = batch, s) do
    if job && not is_map_key(s.ran, job.id) && calls_back?(batch, s), do: {job, members(batch, s)}
  end

  defp calls_back?(batch, s) do
    result = batch["callback"] && batch_result(batch, s)
    result in ["succeeded", "failed"] and (batch["when"] || "succeeded") in ["ended", result]
  end

  # Returns "succeeded", "failed" or "cancelled", or nil if the batch has not finished.
  defp batch_result(%{"state" => "closed"} = batch, s) do
    nested = for inner <- nested(batch, s), do: batch_result(inner, s)
    results = nested ++ for job <- members(batch, s), do: if(finished?(job), do: job.state)
    need = if batch["need"] in [nil, 0], do: length(results), else: batch["need"] + counted_twice(batch, s)

    cond do
      nil in results -> nil
      Enum.count(results, &(&1 in [:completed, "succeeded"])) >= need -> "succeeded"
      batch["if_failed"] != "wait" -> "failed"
      true -> nil
    end
  end

  defp batch_result(%{"state" => state}, _), do: if(state == "cancelled", do: state)

  # A nested batch and its callback job meet a `need` once, and only if neither has failed.
  defp counted_twice(batch, s) do
    Enum.count(nested(batch, s), fn inner ->
      calls_back?(inner, s) and
        (batch_result(inner, s) == "succeeded" or match?(%{state: :completed}, s.ran[inner["job_id"]]))
    end)
  end

  # The callback job of a nested batch is a member of the outer batch.
  defp members(%{"id" => id} = batch, s) do
    own = for job <- Enum.reverse(s.jobs), job.options[:batch] == id, do: job
    callbacks = for inner <- nested(batch, s), calls_back?(inner, s), do: inner["callback"]
    for job <- Enum.uniq_by(own ++ callbacks, & &1.id), do: s.ran[job.id] || job
  end

  defp nested(%{"id" => id}, s), do: for({_, %{"outer" => ^id} = inner} <- s.batches, do: inner)

  defp finished?(job), do: job != nil and job.state in [:completed, :discarded, :cancelled]

  defp run(%{worker: module} = job, upstream, settings) do
    if not Job.worker_module?(module), do: raise("cannot run #{Job.label(job)}: no module handles this task")
    attempt = job.attempts + 1
    {result, unsavable} = perform(job, upstream, settings.around)
    hook = DiscardHook.new(module, job, {:stop, %{result: result}})

    {job, may_repeat} =
      case Outcome.of_return(result, job) do
        {:complete, fields} ->
          {%{job | state: :completed, attempts: attempt, result: decode(JSON.encode!(fields[:result]))}, false}

        {:fail, fields} ->
          errors = job.errors ++ [%{at: DateTime.utc_now(), attempt: attempt, reason: fields.reason}]

          {%{job | state: :discarded, attempts: attempt, errors: errors},
           !fields[:permanent] and not unsavable and attempt < job.max_attempts}

        {:snooze, _} ->
          {%{job | state: :scheduled}, true}
      end

    cond do
      job.state == :completed and settings.twice ->
        run(%{job | result: nil, max_attempts: max(job.max_attempts, attempt + 1)}, upstream, %{settings | twice: false})

      may_repeat and settings.runs > 1 ->
        run(job, upstream, %{settings | runs: settings.runs - 1})

      true ->
        if hook && job.state == :discarded, do: hook.()
        job
    end
  end

  # The agent represents the attempt, whose steps are forgotten when the agent stops.
  defp perform(job, upstream, around) do
    with_agent(nil, fn attempt ->
      lease = %{batch: job.options[:batch], upstream: upstream, attempt: attempt, fake: Context.get(:transport)}
      {Attempt.perform(job.worker, %{job | state: :executing, lease: lease}, around), Checkpoint.unsavable?(attempt)}
    end)
  end
end
