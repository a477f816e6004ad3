defmodule MistakesTest do
  # Tests that jobs print briefly, and that the errors for common mistakes lead to their causes.
  use ExUnit.Case, async: true
  alias Kathikon.{Client, Job}

  test "a job prints briefly and hides the access token" do
    job = Job.build(MyWorker, %{}, id: "7")
    assert length(String.split(inspect(job, pretty: true), "\n")) <= 8
    refute inspect(%{job | lease: %{client: Client.new(token: "kth_secret")}}) =~ "kth_secret"
  end

  test "an error names the argument or the replacement" do
    assert_raise Protocol.UndefinedError, ~r/after must be/, fn -> Job.build(MyWorker, %{}, after: "7") end
    assert_raise FunctionClauseError, ~r/job_or_id/, fn -> Kathikon.result(Enum.random([{:ok, "7"}])) end
    assert_raise ArgumentError, ~r/use time_limit/, fn -> Job.build(MyWorker, %{}, timeout: 5) end
  end

  test "a wait that times out names its cause" do
    {:ok, job} = Kathikon.insert(MyWorker, %{}, queue: :mistakes)
    assert {:error, error} = Kathikon.result(job, timeout: 0)
    assert error.message =~ "it is available; see `kathikon show #{job.id}`"
    {:ok, %{"jobs" => [%{"token" => token}]}} = Kathikon.request("POST", "/v1/jobs/claim", %{queues: [:mistakes]})
    {:ok, _} = Kathikon.request("POST", "/v1/jobs/#{job.id}/fail", %{token: token, reason: "busy\n  mail.ex:1"})
    assert {:error, error} = Kathikon.result(job, timeout: 0)
    assert String.ends_with?(error.message, "; last error: busy")
    {:ok, %{"id" => batch}} = Kathikon.request("POST", "/v1/batches", %{})
    assert {:error, error} = Kathikon.wait(batch, timeout: 0)
    assert error.message =~ "see `kathikon batch show #{batch}`"
  end
end
