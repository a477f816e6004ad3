# A program for the API that release 0.7.0 added. It uses only the documented API, and must pass with every later package and node.
defmodule Note do
  use Kathikon.Worker

  @impl true
  def perform(_), do: :ok
end

{:ok, _} = Application.ensure_all_started(:kathikon)
Logger.configure(level: :none)
ExUnit.start(autorun: false, timeout: :infinity)

defmodule ProgramTest do
  use ExUnit.Case

  test "a mistyped task fails without the deploy wait" do
    System.put_env("KATHIKON_DEPLOY_WAIT_MS", "0")
    Kathikon.Testing.node()
    start_supervised!({Kathikon, workers: [Note]})
    {:ok, job} = Kathikon.insert("typo", %{}, max_attempts: 1)
    assert {:error, %{reason: :failed}} = Kathikon.result(job)
  end
end

%{failures: failures} = ExUnit.run()
exit({:shutdown, min(failures, 1)})
