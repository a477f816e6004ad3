# A program for the API that release 0.6.0 added. It uses only the documented API, and must pass with every later package and node.
defmodule Checkout do
  use Kathikon.Worker, lease: 15

  @impl true
  def perform(job) do
    Process.flag(:trap_exit, true)
    send(:test, :started)

    receive do
      {:EXIT, _, reason} when reason != :normal ->
        Kathikon.step(job, "refund", &refund/0, cleanup: true)
        exit(reason)
    end
  end

  defp refund, do: {:ok, send(:test, "refunded")}
end

{:ok, _} = Application.ensure_all_started(:kathikon)
Logger.configure(level: :none)
ExUnit.start(autorun: false, timeout: :infinity, assert_receive_timeout: 600_000)

defmodule ProgramTest do
  use ExUnit.Case

  test "cleanup after a cancellation" do
    Process.register(self(), :test)
    Kathikon.Testing.node()
    start_supervised!({Kathikon, workers: [Checkout]})
    {:ok, job} = Kathikon.insert(Checkout, %{})
    assert_receive :started
    :ok = Kathikon.cancel(job)
    assert_receive "refunded"
  end
end

%{failures: failures} = ExUnit.run()
exit({:shutdown, min(failures, 1)})
