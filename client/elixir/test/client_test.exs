defmodule ClientTest do
  # it changes the environment
  use ExUnit.Case, async: false
  alias Kathikon.{Client, Error, Job, Text}

  setup do
    clear = fn -> for {"KATHIKON_" <> _ = name, _} <- System.get_env(), do: System.delete_env(name) end
    clear.()
    on_exit(clear)
  end

  defp addresses(options \\ []), do: for(node <- Client.new(options).nodes, do: {node.host, node.port, node.tls})

  test "nodes come from the program, its configuration, or the environment" do
    assert addresses() == [{"127.0.0.1", 7680, false}]
    System.put_env("KATHIKON_NODES", "queue1, queue2:7700")
    assert addresses() == [{"queue1", 7680, false}, {"queue2", 7780, false}]
    System.put_env("KATHIKON_TLS_CA", __ENV__.file)
    assert addresses() == [{"queue1", 7680, true}, {"queue2", 7780, true}]
    System.put_env("KATHIKON_URL", "https://queue3,http://[::1]:99/,queue4")
    assert addresses() == [{"queue3", 443, true}, {"::1", 99, false}, {"queue4", 7680, false}]
    Application.put_env(:kathikon, :url, "http://configured")
    assert addresses() == [{"configured", 80, false}]
    Application.delete_env(:kathikon, :url)
    assert addresses(url: "queue5:80") == [{"queue5", 80, false}]
  end

  test "a wrong setting is told with an example" do
    assert_raise Error, ~r/ftp:.* is not a valid node address \(example: http:/, fn ->
      Client.new(url: "ftp://queue1")
    end

    assert_raise Error, ~r/^queue1 is not a valid/, fn -> Client.new(url: "http://user:s3cret@queue1") end
    assert_raise Error, "the URL contains no node address", fn -> Client.new(url: ",") end
    assert_raise Error, "tls_ca: file /no/ca not found", fn -> Client.new(tls_ca: "/no/ca") end

    assert_raise ArgumentError, "unknown option :uri; did you mean :url?", fn ->
      Client.new(uri: "http://queue1")
    end

    System.put_env("KATHIKON_TIMEOUT", "30")
    assert_raise Error, ~r/such as 30s, not "30"/, &Client.new/0
    System.put_env("KATHIKON_TIMEOUT", "2m")
    assert Client.new().timeout == 120_000
  end

  test "a setting loses its padding and one pair of quotes" do
    changed = [{"\uFEFF \" a\t\"\r\n", "a"}, {"'a'\v\f", "a"}, {~s("'a'"), "'a'"}, {~s(""), ""}, {~s("a"b"), ~s(a"b)}]
    unchanged = for text <- [~s("a'), ~s("), "/srv/café", "it’s\u00A0a"], do: {text, text}
    for {text, value} <- changed ++ unchanged, do: assert(Text.setting!("X", text) == value)
  end

  test "a variable keeps its bytes in any locale" do
    script = ~S|IO.write(Base.encode16(Kathikon.Text.variable!("KATHIKON_SPOOL")))|
    command = ~S|KATHIKON_SPOOL=$(printf "'/\303\240'") exec elixir --erl "$0" -e "$1" 2>/dev/null|

    for encoding <- ["+fnl", "+fnu"],
        do: assert(System.cmd("sh", ["-c", command, encoding, script]) == {Base.encode16("/à"), 0})
  end

  test "a stray character or another encoding is an error, in the settings that a client uses" do
    for name <- ~w(URL NODES TIMEOUT TOKEN TOKEN_FILE USER_TOKEN TLS_CA TLS_CERT TLS_KEY SPOOL) do
      System.put_env("KATHIKON_#{name}", "«a»")
      assert_raise Error, "KATHIKON_#{name} starts with the typographic quote U+00AB; remove it", &Client.new/0
      System.delete_env("KATHIKON_#{name}")
    end

    assert_raise Error, ~r/^url ends with the invisible character U\+200B;/, fn -> Client.new(url: "'a\u200B '") end
    file = Path.join(System.tmp_dir!(), Job.new_id())

    for {bytes, why} <- [{<<0xFF, 0xFE, ?k, 0>>, "contains a zero byte"}, {<<"kth_", 0xE9>>, "is not valid UTF-8"}] do
      File.write!(file, bytes)
      assert assert_raise(Error, fn -> Client.new(token_file: file) end).message =~ "#{file} #{why}"
    end

    for unused <- ~w(GROUP URL NODES TOKEN TIMEOUT), do: System.put_env("KATHIKON_#{unused}", "«a»")
    client = Client.new(url: "'a'", token: " 'kth_a'\n", timeout: 1)
    assert Client.authorization(client) == [{"Authorization", "Bearer kth_a"}]
  end

  test "a token is shown to nodes alone, and a file that has none for the moment leaves the last good one" do
    file = Path.join(System.tmp_dir!(), Job.new_id())
    on_exit(fn -> File.rm(file) end)
    System.put_env("KATHIKON_TOKEN_FILE", file)
    assert_raise Error, "#{file} does not contain a valid access token", &Client.new/0
    File.write!(file, "\uFEFFkth_secret\n")
    client = Client.new()
    File.write!(file, "")
    assert Client.authorization(client) == [{"Authorization", "Bearer kth_secret"}]
    refute inspect(client) =~ "secret"
    # the number of a lease, in a command of `kathikon work`
    System.put_env("KATHIKON_TOKEN", "4711")
    assert Client.authorization(Client.new()) == [{"Authorization", "Bearer kth_secret"}]
    assert_raise Error, "token is not a valid access token", fn -> Client.new(token: "password") end
  end
end
