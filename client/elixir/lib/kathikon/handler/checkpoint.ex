defmodule Kathikon.Checkpoint do
  @moduledoc false
  # Checkpoints and steps. An attempt that uses them gets a server, which caches the checkpoint and
  # sends one save at a time. So steps in concurrent tasks keep each other's results. The server exits
  # with the attempt.
  use GenServer
  require Logger
  alias Kathikon.{Attempt, Cancellation, Error, Job, JSON, Outcome, Transport}

  @spec load(Job.t()) :: term()
  def load(job), do: call(job, :load)

  @spec save(Job.t(), term()) :: :ok
  def save(job, value), do: with(nil <- call(job, {:save, round_trip(value, "the checkpoint")}), do: :ok)

  @spec step(Job.t(), String.t(), (() -> term()), boolean() | nil) :: term()
  def step(job, name, function, cleanup), do: call(job, {:begin, name}) || run(job, name, function, cleanup)

  # Lets another call of the handler use the finished steps. A step that is still running must not start twice.
  @spec forget_finished_names(Job.t()) :: nil
  def forget_finished_names(job), do: call(job, :forget_finished_names)

  # Returns whether the attempt has run a step whose result can never be saved. A retry would repeat that step.
  @spec unsavable?(pid()) :: boolean()
  def unsavable?(attempt), do: Registry.lookup(__MODULE__, {:unsavable, attempt}) != []

  # Waits until the calling attempt's pending saves have finished, or the time has passed.
  @spec await_saves(non_neg_integer()) :: term()
  def await_saves(ms) do
    GenServer.call({:via, Registry, {__MODULE__, self()}}, :await_saves, ms)
  catch
    :exit, _ -> nil
  end

  defp run(job, name, function, cleanup) do
    Cancellation.admit_step(job, name, cleanup)
    is_late = Cancellation.received?(job)

    case function.() do
      :ok -> finish(job, name, nil, is_late)
      {:ok, value} -> finish(job, name, value, is_late)
      other when is_tuple(other) or other in [:error, :discard] -> with nil <- call(job, {:abort, name}), do: other
      value -> finish(job, name, value, is_late)
    end
  catch
    kind, error ->
      call(job, {:abort, name})
      :erlang.raise(kind, error, __STACKTRACE__)
  end

  # A step that has received the stop may have skipped some of its work, so it is not saved.
  defp finish(job, name, value, is_late) do
    value = round_trip(value, "the result of step #{inspect(name)}")
    call(job, if(Cancellation.received?(job) and not is_late, do: {:abort, name}, else: {:finish, name, value}))
    {:ok, value}
  rescue
    error ->
      if not match?(%Error{reason: reason} when reason != :invalid, error), do: call(job, :unsavable)
      reraise error, __STACKTRACE__
  end

  defp round_trip(value, name), do: with({:ok, value} <- JSON.decode(JSON.encode!(value, name)), do: value)

  # Returns the server's reply, or raises its error. A job that no worker runs has no checkpoint.
  defp call(%{id: id, lease: %{attempt: attempt} = lease}, request) do
    name = {:via, Registry, {__MODULE__, attempt}}
    if GenServer.whereis(name) == nil, do: GenServer.start(__MODULE__, {id, lease}, name: name)
    with {:error, error} <- GenServer.call(name, request, :infinity), do: raise(error), else: ({:ok, reply} -> reply)
  end

  defp call(_, _), do: nil

  # ---- The server ----

  # `names` maps each step in use to :finished, or to the process that runs it.
  @impl true
  def init({id, lease}) do
    Process.monitor(lease.attempt)
    path = "/v1/jobs/#{id}/checkpoint"
    {:ok, %{id: id, path: path, lease: lease, loaded: false, warned: false, value: nil, names: %{}}}
  end

  @impl true
  def handle_call({:save, value}, _, s), do: store(s, value)
  def handle_call(:await_saves, _, s), do: {:reply, :ok, s}
  def handle_call({:abort, name}, _, s), do: {:reply, {:ok, nil}, %{s | names: Map.delete(s.names, name)}}

  def handle_call(:forget_finished_names, _, s) do
    running = Map.filter(s.names, fn {_, pid} -> is_pid(pid) and Process.alive?(pid) end)
    {:reply, {:ok, nil}, %{s | names: running}}
  end

  def handle_call(:unsavable, _, s) do
    Registry.register(__MODULE__, {:unsavable, s.lease.attempt}, nil)
    {:reply, {:ok, nil}, s}
  end

  def handle_call(message, from, %{loaded: false} = s) do
    case request(s, "GET", nil) do
      {:ok, fields} -> handle_call(message, from, %{s | loaded: true, value: Job.payload(fields, "checkpoint")})
      error -> {:reply, error, s}
    end
  end

  def handle_call(:load, _, s), do: {:reply, {:ok, s.value}, s}

  def handle_call(_, _, %{value: value} = s) when value != nil and not is_map(value),
    do: misuse(s, "steps need a checkpoint that is a JSON object, but the job's is #{inspect(value, limit: 5)}")

  def handle_call({:begin, name}, {caller, _}, s) do
    if is_map_key(s.names, name) do
      misuse(s, "this attempt has already used the step name #{inspect(name)}; give each step its own name")
    else
      saved = with :error <- Map.fetch(s.value || %{}, name), do: nil
      {:reply, {:ok, saved}, put_in(s.names[name], if(saved, do: :finished, else: caller))}
    end
  end

  # If the cluster is full, the result is kept for the next save, so that the job can finish.
  def handle_call({:finish, name, result}, _, s) do
    steps = Map.put(s.value || %{}, name, result)
    s = put_in(s.names[name], :finished)

    with {:reply, {:error, %{reason: :full} = error}, s} <- store(s, steps) do
      text = "the cluster is too full to save a step, so a retry may repeat the step"
      if not s.warned, do: Logger.warning("kathikon: job #{s.id}: #{text}: #{error.message}")
      {:reply, {:ok, nil}, %{s | value: steps, warned: true}}
    end
  end

  @impl true
  def handle_info({:DOWN, _, :process, _, _}, s), do: {:stop, :normal, s}
  def handle_info(_, s), do: {:noreply, s}

  defp misuse(s, message), do: {:reply, {:error, ArgumentError.exception(message)}, s}

  # Each save has a higher number, so a delayed request cannot overwrite a later save.
  defp store(s, value) do
    body = %{token: s.lease[:token], number: System.unique_integer([:positive, :monotonic])}

    case put(s, if(value == nil, do: body, else: Map.put(body, :checkpoint, value)), 100) do
      {:ok, _} -> {:reply, {:ok, nil}, %{s | loaded: true, value: value}}
      error -> {:reply, error, s}
    end
  end

  # Retries like an outcome: until the cluster responds, or the attempt has ended.
  defp put(s, body, pause_ms) do
    with {:error, error} = failure <- request(s, "PUT", body) do
      if error.reason != :full and Outcome.resend?(error) and Process.alive?(s.lease.attempt) do
        send(s.lease.pool, {:trouble, "cannot save the checkpoint yet", error})
        Process.sleep(pause_ms)
        put(s, body, min(2 * pause_ms, 5000))
      else
        failure
      end
    end
  end

  defp request(%{lease: %{fake: fake}} = s, method, body), do: fake.(method, s.path, body)

  defp request(s, method, body) do
    with {:error, error} = failure <- Transport.call(s.lease.client, method, s.path, body) do
      if error.type in ["fenced", "not_found"], do: Attempt.stop(s.lease.attempt, :lost)
      failure
    end
  end
end
