defmodule IsolationTest do
  # Runs under `mix test` in the README's project, with a real cluster and a spool in the environment.
  use ExUnit.Case

  test "neither the application's worker nor a client reaches the cluster" do
    explicit = Kathikon.Client.new(url: "127.0.0.1:#{hd(Kathikon.Client.new().nodes).port}")

    for options <- [[], [client: explicit]] do
      assert {:error, %{reason: :unavailable, message: message}} = Kathikon.insert(Shop.Mail, %{}, options)
      assert message =~ "tests cannot reach a real cluster"
    end

    :ok = Application.stop(:shop)
    Application.put_env(:kathikon, :test_cluster, true)

    assert {:ok, %{"jobs" => [%{"queue" => "mail"}]}} =
             Kathikon.request("GET", "/v1/jobs", nil, query: [state: :available])
  end
end
