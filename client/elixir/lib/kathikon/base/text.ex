defmodule Kathikon.Text do
  @moduledoc false
  # The text of settings, which the node, the CLI and all packages read alike. Errors never show a
  # value, which may be a secret.
  alias Kathikon.Error

  @whitespace ~c" \t\r\n\v\f"

  defguardp is_typographic_quote(c) when c in [0xAB, 0xBB, 0x2039, 0x203A] or c in 0x2018..0x201F or c in 0x300C..0x300F

  defguardp is_invisible(c)
            when c in [0xAD, 0x1680, 0x180E, 0x3000, 0xFEFF] or c in 0x80..0xA0 or c in 0x2000..0x200F or
                   c in 0x2028..0x202F or c in 0x205F..0x206F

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
    with :ok <- check_encoding(bytes),
         characters = bytes |> String.replace_prefix("\uFEFF", "") |> String.to_charlist() |> trim() |> strip_quotes(),
         :ok <- check_edge("starts", List.first(characters)),
         :ok <- check_edge("ends", List.last(characters)) do
      List.to_string(characters)
    else
      why -> raise %{Error.new(:invalid, "#{name} #{why}") | field: name}
    end
  end

  defp check_encoding(bytes) do
    cond do
      String.contains?(bytes, <<0>>) -> "contains a zero byte, as UTF-16 text does; save it as UTF-8"
      not String.valid?(bytes) -> "is not valid UTF-8"
      true -> :ok
    end
  end

  defp trim(characters), do: characters |> trim_start() |> Enum.reverse() |> trim_start() |> Enum.reverse()
  defp trim_start(characters), do: Enum.drop_while(characters, &(&1 in @whitespace))

  defp strip_quotes([first | rest] = characters) when first in [?", ?'],
    do: if(List.last(rest) == first, do: trim(Enum.drop(rest, -1)), else: characters)

  defp strip_quotes(characters), do: characters

  defp check_edge(edge, c) when is_typographic_quote(c), do: stray(edge, "typographic quote", c)
  defp check_edge(edge, c) when is_invisible(c), do: stray(edge, "invisible character", c)
  defp check_edge(_, _), do: :ok

  defp stray(edge, kind, c), do: "#{edge} with the #{kind} U+#{Base.encode16(<<c::16>>)}; remove it"
end
