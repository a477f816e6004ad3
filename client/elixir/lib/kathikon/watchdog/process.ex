defmodule Kathikon.WatchdogProcess do
  @moduledoc false
  # The watchdog VM, which reports the jobs of crashed workers as failed. Its stdin is a pipe from the
  # main VM. When that pipe closes, the main VM has died.
  alias Kathikon.{Client, Connections, Context, Error, HTTP, JSON, JSONDecoder, Nodes, Sandbox, Silence, Transport}

  # How long to retry the crash report. Without it, the attempts fail when their leases expire.
  @crash_report_ms 60_000
  # Jobs per request.
  @jobs_max 1000
  # Preload the modules for a crash report. On a busy machine, leases could expire while they load.
  @preload [Client, Context, Error, HTTP, JSON, JSONDecoder, Sandbox, Transport, Access, Application, Enum] ++
             [List, Map, Process, Regex, String, String.Unicode, System, Task, Task.Supervised, URI] ++
             [Kathikon.Connector, Kathikon.Nearest, Kathikon.Text, Keyword, Silence, :timer, :gen_tcp, :inet_tcp, :json]

  def main do
    # Service managers signal every process, but the watchdog must outlive the workers.
    for signal <- [:sigterm, :sighup], do: :os.set_signal(signal, :ignore)
    Nodes.create()
    {:ok, _} = Connections.start_link(nil)
    port = Port.open({:fd, 0, 0}, [:in, :binary, :eof, packet: 4])
    {:ok, _} = Application.ensure_all_started(:ssl)
    :code.ensure_modules_loaded(@preload)
    IO.puts("")
    port |> listen([]) |> Enum.map(&Task.async(fn -> clean_up(&1) end)) |> Task.await_many(:infinity)
    System.halt()
  end

  defp listen(port, plans) do
    receive do
      {^port, {:data, plans}} -> listen(port, :erlang.binary_to_term(plans))
      {^port, :eof} -> plans
    end
  end

  def clean_up({_, _, _, :nothing}), do: :ok

  def clean_up({client, cluster, session_id, what}) do
    client = %{client | timeout: @crash_report_ms}
    session = "/v1/sessions/#{session_id}"
    Nodes.put_new({:cluster, client.nodes}, cluster)

    held =
      if what == :fail, do: Transport.call(client, "POST", session <> "/heartbeat", %{}), else: {:ok, %{"jobs" => []}}

    with {:ok, %{"jobs" => jobs}} <- held do
      for some <- Enum.chunk_every(jobs, @jobs_max) do
        died = for one <- some, do: %{id: one["id"], token: one["token"], reason: "the worker's process ended"}
        fail_all(client, died)
      end

      Transport.call(client, "DELETE", session)
    end
  end

  # Retries the rows that reached no leader, because closing the session would release their jobs.
  defp fail_all(client, rows) do
    with {:ok, %{"jobs" => results}} <- Transport.call(client, "POST", "/v1/jobs/fail", %{jobs: rows}) do
      open = for {row, %{"status" => status}} <- Enum.zip(rows, results), status in [503, 504], do: row
      Enum.take_while(open, &fail_one(client, &1))
    end
  end

  # Returns false if no node has responded in time.
  defp fail_one(client, row) do
    result = Transport.call(client, "POST", "/v1/jobs/#{row.id}/fail", Map.delete(row, :id))
    not match?({:error, %{status: 0}}, result)
  end
end
