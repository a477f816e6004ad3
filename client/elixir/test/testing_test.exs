defmodule Step do
  use Kathikon.Worker

  @impl true
  def perform(%{args: %{"fail" => reason}}), do: {:error, reason}

  def perform(%{args: %{"add" => n}} = job),
    do: with({:ok, _} <- Kathikon.insert(Step, %{n: n}, batch: Kathikon.batch_of(job)), do: :ok)

  def perform(%{args: %{"again" => _} = args}), do: with({:ok, _} <- Kathikon.insert(Step, args), do: :ok)

  def perform(%{args: %{"save" => kind}} = job) do
    try do
      Kathikon.step(job, "charge", fn -> if kind == "json", do: 1, else: self() end)
    rescue
      ArgumentError -> nil
    end

    {:error, "mail is down"}
  end

  def perform(%{args: %{"n" => n}}), do: {:ok, n}
  def perform(job), do: {:ok, for(one <- Kathikon.before(job), do: one.result || one.error)}
end

defmodule TestingTest do
  use ExUnit.Case, async: true
  import Kathikon.Testing, only: [drain: 1, drain: 2, recorded: 1, recorded: 2]
  alias Kathikon.Job

  defp batch(options, members) do
    jobs = Enum.map(members, &Job.build(Step, &1))

    {:ok, _} =
      Kathikon.batch([then: Job.build(Step, %{}, tags: ["callback"])] ++ options, &Kathikon.insert_all(jobs, batch: &1))
  end

  test "a recorded job keeps its options" do
    [job] = recorded(fn -> Kathikon.insert(Step, %{}, schedule_in: 3600, unique: "x") end)
    assert {job.state, job.options} == {:scheduled, %{schedule_in_ms: 3_600_000, unique_key: "x"}}
    assert DateTime.diff(job.scheduled_at, job.inserted_at) in 3600..3660
  end

  test "a callback job is listed on request, and runs with the results of the members" do
    fill = fn -> batch([when: :ended], [%{n: 1}, %{fail: "no paper"}, %{add: 2}]) end
    assert length(recorded(fill)) == 3
    assert [_, _, _, %{tags: ["callback"]}] = recorded(fill, callbacks: true)
    assert %{state: :completed, result: [1, "no paper", nil, 2]} = List.last(drain(fill))
  end

  test "a callback job runs only if the batch's outcome calls for it" do
    for {options, count} <- [{[], 2}, {[need: 1], 3}, {[if_failed: :wait], 2}] do
      assert length(drain(fn -> batch(options, [%{n: 1}, %{fail: "no paper"}]) end)) == count
    end
  end

  test "an outer batch waits for the callback job of a nested batch" do
    jobs = drain(fn -> Kathikon.batch([then: Job.build(Step, %{})], &batch([outer: &1], [%{n: 1}])) end)
    assert Enum.map(jobs, & &1.result) == [1, [1], [[1]]]
  end

  test "dependencies decide whether a job runs" do
    jobs =
      drain(fn ->
        {:ok, failed} = Kathikon.insert(Step, %{fail: "no paper"})
        for rule <- [:wait, :cancel, :run], do: Kathikon.insert(Step, %{}, after: [failed], if_failed: rule)
      end)

    assert Enum.map(jobs, &{&1.state, &1.result}) == [
             discarded: nil,
             cancelled: nil,
             completed: ["no paper"],
             available: nil
           ]
  end

  test "a failure is final only after an unsavable step" do
    assert [%{state: :discarded, attempts: 1}, %{state: :discarded, attempts: 3}] =
             drain(fn -> for kind <- ["pid", "json"], do: Kathikon.insert(Step, %{save: kind}) end, runs: 3)
  end

  test "jobs run inside the hook, and a job that inserts itself is stopped" do
    assert [%{state: :discarded, errors: [%{reason: "1"}]}] =
             drain(fn -> Kathikon.insert(Step, %{n: 1}) end, around: fn _, run -> {:error, "#{elem(run.(), 1)}"} end)

    assert_raise RuntimeError, ~r/more than 5 jobs ran/, fn ->
      drain(fn -> Kathikon.insert(Step, %{again: 1}) end, limit: 5)
    end
  end
end
