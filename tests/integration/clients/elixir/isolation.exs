defmodule IsolationTest do
  # Runs under `mix test` in the README's project, with a real cluster and a spool in the environment.
  use ExUnit.Case

  test "only a client with an explicit URL reaches a cluster" do
    assert {:error, %{reason: :unavailable, message: message}} = Kathikon.insert(Shop.Mail, %{})
    assert message =~ "tests cannot reach a real cluster"

    url = "127.0.0.1:#{hd(Kathikon.Client.new().nodes).port}"
    System.put_env("KATHIKON_URL", url)
    assert {:error, %{message: ^message}} = Kathikon.insert(Shop.Mail, %{})

    client = Kathikon.Client.new(url: url)
    start_supervised!({Kathikon, workers: [Shop.Mail], queues: [:tests], client: client})
    assert {:ok, job} = Kathikon.insert(Shop.Mail, %{to: "test"}, queue: :tests, client: client)
    assert Kathikon.result(job, client: client) == {:ok, "hello sent to test"}

    # The spool stays off, because its relay delivers to the real cluster.
    unreachable = Kathikon.Client.new(url: "127.0.0.1:0", timeout: 0.1)
    assert {:error, %{reason: :unavailable}} = Kathikon.insert(Shop.Mail, %{}, client: unreachable)

    :ok = Application.stop(:shop)

    for {key, value} <- [url: url, test_cluster: true] do
      Application.put_env(:kathikon, key, value)

      assert {:ok, %{"jobs" => [%{"queue" => "mail"}]}} =
               Kathikon.request("GET", "/v1/jobs", nil, query: [state: :available])

      Application.delete_env(:kathikon, key)
    end
  end
end
