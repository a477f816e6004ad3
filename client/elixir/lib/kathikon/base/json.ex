defmodule Kathikon.JSON do
  @moduledoc false
  # JSON encoding and decoding, with the standard library's :json where it exists (OTP 27 and later).
  # Integers keep full precision and floats round-trip exactly.
  #
  # The cluster recognizes a repeated job by the bytes of its payloads, so a value must have the same
  # encoding on every OTP release. Keys are therefore sorted, and the fallback escapes strings exactly
  # as :json does.
  alias Kathikon.JSONDecoder

  @doc "Encodes a value as JSON. Raises `ArgumentError` with the path of a value that JSON cannot represent."
  @spec encode!(term(), String.t()) :: String.t()
  def encode!(value, name \\ "args"), do: value |> text(name) |> IO.iodata_to_binary()

  defp text(nil, _), do: "null"
  defp text(value, _) when is_boolean(value), do: Atom.to_string(value)
  defp text(value, _) when is_integer(value), do: Integer.to_string(value)
  defp text(value, _) when is_float(value), do: Float.to_string(value)
  defp text(value, _) when is_atom(value), do: string(Atom.to_string(value))

  defp text(value, path) when is_binary(value) do
    unless String.valid?(value), do: reject(path, "not valid UTF-8; encode binary data with Base.encode64/1")
    string(value)
  end

  defp text(value, path) when is_list(value) do
    if List.improper?(value), do: reject(path, inspect(value, limit: 5))
    [?[, Enum.map_intersperse(value, ?,, &text(&1, [path, "[]"])), ?]]
  end

  # Term order is also the order in which OTP 25 and earlier iterate over a small map.
  defp text(value, path) when is_map(value) and not is_struct(value) do
    [?{, Enum.map_intersperse(List.keysort(Map.to_list(value), 0), ?,, &pair(&1, path)), ?}]
  end

  defp text(value, path), do: reject(path, inspect(value, limit: 5))

  defp pair({key, value}, path) when is_binary(key) or is_atom(key) do
    name = to_string(key)
    [text(name, path), ?:, text(value, [path, ?., name])]
  end

  defp pair({key, _}, path), do: reject(path, "a map with the key #{inspect(key, limit: 5)}")

  defp reject(path, what), do: raise(ArgumentError, "#{path} is not JSON serializable: it is #{what}")

  @doc "Decodes JSON. Returns `{:ok, value}` or `{:error, message}`. Keys stay strings."
  @spec decode(binary()) :: {:ok, term()} | {:error, String.t()}
  if String.to_integer(System.otp_release()) >= 27 do
    def decode(text) do
      # The last of several equal keys wins, as in the fallback.
      finish = fn pairs, outer -> {pairs |> :lists.reverse() |> :maps.from_list(), outer} end
      {value, nil, ""} = :json.decode(text, nil, %{null: nil, object_finish: finish})
      {:ok, value}
    rescue
      # The fallback accepts a lone surrogate, which JavaScript can produce, and locates other errors.
      _ -> JSONDecoder.decode(text)
    end

    defp string(value), do: :json.encode_binary(value)
  else
    def decode(text), do: JSONDecoder.decode(text)

    defp string(value), do: [?", escape(value, value, 0, 0), ?"]

    # Escapes a string. The `size` bytes of `all` that start at `from` need no escaping.
    defp escape(<<byte, rest::binary>>, all, from, size) when byte < 0x20 or byte in [?", ?\\],
      do: [binary_part(all, from, size), escaped(byte) | escape(rest, all, from + size + 1, 0)]

    defp escape(<<_, rest::binary>>, all, from, size), do: escape(rest, all, from, size + 1)
    defp escape("", all, from, size), do: binary_part(all, from, size)

    @short %{?" => ?", ?\\ => ?\\, ?\b => ?b, ?\f => ?f, ?\n => ?n, ?\r => ?r, ?\t => ?t}
    defp escaped(byte) when is_map_key(@short, byte), do: [?\\, @short[byte]]
    defp escaped(byte), do: ["\\u00", Base.encode16(<<byte>>)]
  end

  @doc "Replaces invalid UTF-8 with U+FFFD and truncates the text to at most `bytes` bytes."
  @spec valid(binary(), non_neg_integer()) :: String.t()
  def valid(text, bytes) do
    text = text |> String.chunk(:valid) |> Enum.map_join(&if(String.valid?(&1), do: &1, else: "\uFFFD"))

    part = binary_part(text, 0, min(bytes, byte_size(text)))
    with {:incomplete, whole, _} <- :unicode.characters_to_binary(part), do: whole
  end
end
