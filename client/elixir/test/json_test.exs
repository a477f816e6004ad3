defmodule JSONTest do
  use ExUnit.Case, async: true
  alias Kathikon.JSON

  test "what is encoded is decoded as it was, floats and long integers included" do
    :rand.seed(:exsss, {1, 2, 3})
    floats = for _ <- 1..2000, <<float::float>> <- [<<:rand.uniform(0x7FEFFFFFFFFFFFFF)::64>>], do: float

    odd = [
      "",
      "é😀",
      "\"\\/\b\f\n\r\t\0\u001f\u007f\u2028",
      -0.0,
      5.0e-324,
      1.7976931348623157e308,
      10 ** 40,
      -1,
      true,
      nil,
      %{},
      []
    ]

    value = [%{"a" => floats, "b" => odd}, [odd]]
    assert JSON.decode(JSON.encode!(value)) == {:ok, value}
    assert JSON.encode!(%{a: :b}) == ~S({"a":"b"})
  end

  test "a value has the same bytes on every OTP release" do
    keys = Enum.sort(for n <- 1..40, do: "key#{n}")
    sorted = "{" <> Enum.map_join(keys, ",", &~s("#{&1}":1)) <> "}"
    assert JSON.encode!(Map.new(keys, &{&1, 1})) == sorted
    assert JSON.encode!(Map.new(Enum.reverse(keys), &{String.to_atom(&1), 1})) == sorted

    assert JSON.encode!("\"\\/\b\f\n\r\t\0\v\x1F\x7Fé\u2028") ==
             ~S("\"\\/\b\f\n\r\t\u0000\u000B\u001F) <> "\x7Fé\u2028\""

    assert JSON.encode!([100.0, 1.0e5, 0.001, 1.0e-5, 123_456.0, 0.1]) == "[100.0,1.0e5,0.001,1.0e-5,123456.0,0.1]"
  end

  test "all forms of JSON are read" do
    for {text, value} <- [
          {" [ 1 , 2.5e+3,\t1E2, 0, -0.5 ] \n", [1, 2500.0, 100.0, 0, -0.5]},
          {~S({"a" : {"b":[]}, "a":1}), %{"a" => 1}},
          {~S("\u00e9\uD83D\uDE00\/\"\\\n"), "é😀/\"\\\n"},
          # half a letter is none
          {~S(["\ud83d", "\ud83dx", "\ude00", "\ud83d\u0041"]), ["\uFFFD", "\uFFFDx", "\uFFFD", "\uFFFDA"]}
        ] do
      assert JSON.decode(text) == {:ok, value}
    end
  end

  test "what is no JSON is an error" do
    for text <- [
          "",
          "nul",
          "[1,]",
          "[1 2]",
          "{\"a\"}",
          "{a:1}",
          "{\"a\":1,}",
          "01",
          "+1",
          ".5",
          "1.",
          "1e999",
          "1-2",
          "\"a",
          "\"\\x\"",
          "\"\\u12g4\"",
          "\"\\u12",
          "\"\xFF\"",
          "[] []",
          "[",
          "{"
        ] do
      assert {:error, "not valid JSON" <> _} = JSON.decode(text), text
    end
  end

  test "what JSON cannot tell is refused with its place" do
    for {value, words} <- [
          {%{a: [%{b: {1, 2}}]}, "args.a[].b is not JSON serializable: it is {1, 2}"},
          {%{at: ~D[2026-12-24]}, "args.at is not JSON serializable: it is ~D[2026-12-24]"},
          {[<<255>>],
           "args[] is not JSON serializable: it is not valid UTF-8; encode binary data with Base.encode64/1"},
          {%{1 => 2}, "args is not JSON serializable: it is a map with the key 1"},
          {[1 | 2], "args is not JSON serializable: it is [1 | 2]"}
        ] do
      assert_raise ArgumentError, words, fn -> JSON.encode!(value) end
    end
  end

  test "a text is cut to so many bytes, and is UTF-8 whatever it was" do
    assert JSON.valid("caf" <> <<0xE9>> <> " x", 100) == "caf\uFFFD x"
    assert JSON.valid("aé", 2) == "a"
    assert JSON.valid("é", 2) == "é"
  end
end
