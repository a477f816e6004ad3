defmodule Kathikon.JSONDecoder do
  @moduledoc false
  # A JSON decoder for OTP releases before 27, which have none. See Kathikon.JSON.

  @spec decode(binary()) :: {:ok, term()} | {:error, String.t()}
  def decode(text) do
    {value, rest} = value(skip_space(text))
    if skip_space(rest) == "", do: {:ok, value}, else: syntax_error(rest)
  rescue
    # Raised for a float such as 1e999 or an escape such as \uwxyz.
    ArgumentError -> {:error, "not valid JSON: a number or an escape is out of range"}
  catch
    {:no_json, rest} -> {:error, "not valid JSON at byte #{byte_size(text) - byte_size(rest)}"}
  end

  defp syntax_error(rest), do: throw({:no_json, rest})

  defp skip_space(<<byte, rest::binary>>) when byte in ~c" \t\r\n", do: skip_space(rest)
  defp skip_space(rest), do: rest

  defp value("\"" <> rest), do: string(rest, [])
  defp value("{" <> rest), do: many(skip_space(rest), "}", &pair/1, &Map.new/1)
  defp value("[" <> rest), do: many(skip_space(rest), "]", &value/1, & &1)
  defp value("true" <> rest), do: {true, rest}
  defp value("false" <> rest), do: {false, rest}
  defp value("null" <> rest), do: {nil, rest}
  defp value(rest), do: number(rest, span(rest, 0))

  defp many(<<last::binary-1, rest::binary>>, last, _, made), do: {made.([]), rest}
  defp many(rest, last, one, made), do: many(rest, last, one, made, [])

  defp many(rest, last, one, made, found) do
    {item, rest} = one.(rest)

    case skip_space(rest) do
      "," <> rest -> many(skip_space(rest), last, one, made, [item | found])
      <<^last::binary-1, rest::binary>> -> {made.(Enum.reverse([item | found])), rest}
      rest -> syntax_error(rest)
    end
  end

  defp pair("\"" <> rest) do
    with {key, rest} <- string(rest, []), ":" <> rest <- skip_space(rest), {value, rest} <- value(skip_space(rest)) do
      {{key, value}, rest}
    else
      rest -> syntax_error(rest)
    end
  end

  defp pair(rest), do: syntax_error(rest)

  defp span(<<byte, rest::binary>>, size) when byte in ~c"+-.0123456789eE", do: span(rest, size + 1)
  defp span(_, size), do: size

  defp number(text, size) do
    <<found::binary-size(size), rest::binary>> = text

    case Regex.run(~r/\A-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?\z/, found) do
      [_] -> {String.to_integer(found), rest}
      [_, "" | _] -> {String.to_float(String.replace(found, ~r/e/i, ".0e")), rest}
      [_ | _] -> {String.to_float(found), rest}
      nil -> syntax_error(text)
    end
  end

  defp string(text, found), do: string(text, text, 0, found)

  defp string(<<?", rest::binary>>, all, size, found) do
    text = IO.iodata_to_binary([found | binary_part(all, 0, size)])
    if String.valid?(text), do: {text, rest}, else: syntax_error(all)
  end

  defp string(<<?\\, rest::binary>>, all, size, found), do: unescape(rest, [found | binary_part(all, 0, size)])
  defp string(<<_, rest::binary>>, all, size, found), do: string(rest, all, size + 1, found)
  defp string("", all, _, _), do: syntax_error(all)

  @escapes %{?" => "\"", ?\\ => "\\", ?/ => "/", ?b => "\b", ?f => "\f", ?n => "\n", ?r => "\r", ?t => "\t"}

  # Code points above U+FFFF are escaped as surrogate pairs. A lone surrogate becomes U+FFFD.
  defp unescape(<<?u, hex::binary-4, rest::binary>>, found) do
    {both, others} =
      with(<<"\\u", low::binary-4, others::binary>> <- rest, do: {utf16(hex <> low), others}, else: (_ -> {nil, rest}))

    cond do
      char = utf16(hex) -> string(rest, [found | char])
      both -> string(others, [found | both])
      true -> string(rest, [found | "\uFFFD"])
    end
  end

  defp unescape(<<byte, rest::binary>>, found) when is_map_key(@escapes, byte),
    do: string(rest, [found | @escapes[byte]])

  defp unescape(rest, _), do: syntax_error(rest)

  defp utf16(hex) do
    char = :unicode.characters_to_binary(Base.decode16!(hex, case: :mixed), {:utf16, :big})
    if is_binary(char), do: char
  end
end
