defmodule Kathikon.JSONDecoder do
  @moduledoc false
  # A JSON decoder for OTP releases before 27, which have none. See Kathikon.JSON.

  # Returns the value, or the offset of a syntax error. :out_of_range is for a float such as 1e999, or a bad escape.
  @spec parse(binary()) :: {:ok, term()} | {:invalid, non_neg_integer()} | :out_of_range
  def parse(text) do
    {value, rest} = value(skip_space(text))
    if skip_space(rest) == "", do: {:ok, value}, else: syntax_error(rest)
  rescue
    ArgumentError -> :out_of_range
  catch
    {:no_json, rest} -> {:invalid, byte_size(text) - byte_size(rest)}
  end

  @spec decode(binary()) :: {:ok, term()} | {:error, String.t()}
  def decode(text) do
    case parse(text) do
      :out_of_range -> {:error, "not valid JSON: a number or an escape is out of range"}
      {:invalid, offset} -> {:error, "not valid JSON at byte #{offset}"}
      decoded -> decoded
    end
  end

  defp syntax_error(rest), do: throw({:no_json, rest})

  defp skip_space(<<byte, rest::binary>>) when byte in ~c" \t\r\n", do: skip_space(rest)
  defp skip_space(rest), do: rest

  defp value("\"" <> rest), do: ascii(rest, rest, 0)
  defp value("{" <> rest), do: many(skip_space(rest), ?}, &pair/1, &:maps.from_list/1)
  defp value("[" <> rest), do: many(skip_space(rest), ?], &value/1, & &1)
  defp value("true" <> rest), do: {true, rest}
  defp value("false" <> rest), do: {false, rest}
  defp value("null" <> rest), do: {nil, rest}
  defp value(<<digit, rest::binary>> = all) when digit in ?1..?9, do: integer(rest, all, digit - ?0)
  defp value(<<?0, next, _::binary>> = all) when next in ~c",]}", do: {0, binary_part(all, 1, byte_size(all) - 1)}
  defp value(rest), do: number(rest, span(rest, 0))

  # Reads a positive integer of ordinary size, and leaves every other number to number/2.
  defp integer(<<digit, rest::binary>>, all, n) when digit in ?0..?9 and n < 1_000_000_000_000_000,
    do: integer(rest, all, 10 * n + digit - ?0)

  defp integer(<<byte, _::binary>>, all, _) when byte in ~c"+-.0123456789eE", do: number(all, span(all, 0))
  defp integer(rest, _, n), do: {n, rest}

  defp many(<<last, rest::binary>>, last, _, made), do: {made.([]), rest}
  defp many(rest, last, one, made), do: many(rest, last, one, made, [])

  defp many(rest, last, one, made, found) do
    {item, rest} = one.(rest)

    case skip_space(rest) do
      "," <> rest -> many(skip_space(rest), last, one, made, [item | found])
      <<^last, rest::binary>> -> {made.(:lists.reverse(found, [item])), rest}
      rest -> syntax_error(rest)
    end
  end

  defp pair("\"" <> rest) do
    with {key, rest} <- ascii(rest, rest, 0),
         ":" <> rest <- skip_space(rest),
         {value, rest} <- value(skip_space(rest)) do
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

  # Reads a string that needs neither unescaping nor validation, and leaves any other to string/4. The
  # copy keeps a short value from retaining the whole response.
  defp ascii(<<?", rest::binary>>, all, size), do: {:binary.copy(binary_part(all, 0, size)), rest}
  defp ascii(<<byte, rest::binary>>, all, size) when byte < 128 and byte != ?\\, do: ascii(rest, all, size + 1)
  defp ascii(rest, all, size), do: string(rest, all, size, [])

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
    with <<"\\u", low::binary-4, others::binary>> <- rest,
         <<char::utf16>> <- Base.decode16!(hex <> low, case: :mixed) do
      string(others, [found | <<char::utf8>>])
    else
      _ -> string(rest, [found | character(Base.decode16!(hex, case: :mixed))])
    end
  end

  defp unescape(<<byte, rest::binary>>, found) when is_map_key(@escapes, byte),
    do: string(rest, [found | @escapes[byte]])

  defp unescape(rest, _), do: syntax_error(rest)

  defp character(<<char::utf16>>), do: <<char::utf8>>
  defp character(_), do: "\uFFFD"
end
