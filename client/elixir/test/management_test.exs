defmodule ManagementTest do
  # Tests the parts of the management calls that the conformance rows cannot express.
  use ExUnit.Case, async: true
  alias Kathikon.{Admin, Jobs, Testing}

  test "changes are accepted while recording, but a count needs a node" do
    Testing.recorded(fn ->
      assert Admin.declare(queues: [mail: [backoff: :fixed]]) == {:ok, []}
      assert {:ok, %{done: 0}} = Jobs.cancel_all(worker: Shop.Mail, queue: :mail)
      assert_raise RuntimeError, ~r/real response/, fn -> Jobs.count() end
    end)
  end

  test "a repeated keyword is rejected" do
    Testing.recorded(fn ->
      assert_raise ArgumentError, ~r/once/, fn -> Jobs.cancel_all(tag: "a", tag: "b") end
      assert_raise ArgumentError, ~r/twice/, fn -> Admin.declare(queues: [mail: [lease: 5], mail: [lease: 6]]) end
    end)
  end
end
