defmodule Kathikon.Text do
  @moduledoc false
  # The text of settings, which the node, the CLI and all packages read alike. Errors never show a
  # value, which may be a secret.
  alias Kathikon.Error

  @whitespace ~c" \t\r\n\v\f"
  @typographic_quotes Enum.concat([[0xAB, 0xBB, 0x2039, 0x203A], 0x2018..0x201F, 0x300C..0x300F])
  @invisible [0xAD, 0x1680, 0x180E, 0x3000, 0xFEFF] ++
               Enum.concat([0x80..0xA0, 0x2000..0x200F, 0x2028..0x202F, 0x205F..0x206F])

  # Returns the setting in an environment variable, or nil if it is unset or blank. Raises as setting!/2 does.
  @spec variable!(String.t()) :: String.t() | nil
  def variable!(name) do
    # Without a UTF-8 locale, the VM returns each byte as one character.
    encoding = :file.native_name_encoding()
    bytes = :unicode.characters_to_binary(:os.getenv(String.to_charlist(name), []), encoding, encoding)
    text = setting!(name, bytes)

    # systemd and Docker keep an environment file's trailing comment in the value.
    if String.contains?(text, "#") and not File.exists?(text),
      do: raise(Error.new(:invalid, "#{name} has a trailing comment; put the comment on a separate line"))

    if text != "", do: text
  end

  # Returns the text without a byte order mark, surrounding ASCII whitespace and one pair of ASCII quotes.
  # Raises Kathikon.Error if the text is not UTF-8, or if the result starts or ends with a typographic
  # quote or an invisible character.
  @spec setting!(String.t(), binary()) :: String.t()
  def setting!(name, bytes) do
    if String.contains?(bytes, <<0>>), do: reject(name, "contains a zero byte, as UTF-16 text does; save it as UTF-8")
    if not String.valid?(bytes), do: reject(name, "is not valid UTF-8")
    characters = bytes |> String.replace_prefix("\uFEFF", "") |> String.to_charlist() |> trim() |> strip_quotes()

    for {edge, c} <- [starts: List.first(characters), ends: List.last(characters)],
        kind = stray(c),
        do: reject(name, "#{edge} with the #{kind} U+#{Base.encode16(<<c::16>>)}; remove it")

    List.to_string(characters)
  end

  defp reject(name, why), do: raise(%{Error.new(:invalid, "#{name} #{why}") | field: name})

  defp trim(characters), do: characters |> trim_start() |> Enum.reverse() |> trim_start() |> Enum.reverse()
  defp trim_start(characters), do: Enum.drop_while(characters, &(&1 in @whitespace))

  defp strip_quotes([first | rest] = characters) when first in [?", ?'],
    do: if(List.last(rest) == first, do: trim(Enum.drop(rest, -1)), else: characters)

  defp strip_quotes(characters), do: characters

  defp stray(c) when c in @typographic_quotes, do: "typographic quote"
  defp stray(c) when c in @invisible, do: "invisible character"
  defp stray(_), do: nil
end
