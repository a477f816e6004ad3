# In each test, a task's own client, the configured URL and the README's worker must reach an empty sandbox.
defmodule SandboxedTest do
  use ExUnit.Case

  defmodule Bill do
    use Kathikon.Worker, queue: :bills, client: &__MODULE__.production/0
    def production, do: Kathikon.Client.new(url: System.fetch_env!("PRODUCTION_URL"))
    def perform(_), do: :ok
  end

  for run <- [:first, :second] do
    test "the #{run} test stays in the sandbox" do
      Application.put_env(:kathikon, :url, System.fetch_env!("PRODUCTION_URL"))
      Kathikon.Testing.sandbox_or_node()
      assert {:ok, %{outcome: :new}} = Kathikon.insert(Bill, %{}, key: "bill")
      assert {:ok, %{outcome: :new} = job} = Kathikon.insert(Shop.Mail, %{to: "you@example.org"}, key: "mail")
      assert {:ok, _} = Kathikon.result(job)
    end
  end
end
