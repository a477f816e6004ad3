defmodule Kathikon.TLS do
  @moduledoc false
  # The options for TLS connections. The PEM files are read for each new connection, so certificates
  # can be renewed without a restart. While a file is incomplete, or the certificate does not match
  # the key, the last valid contents are used.

  @key_types [:PrivateKeyInfo, :RSAPrivateKey, :ECPrivateKey]

  # Returns the options for :ssl.connect/4. With the cluster's CA, the caller must also call check_name/3.
  # Otherwise, the system's CAs and host name verification apply.
  @spec options(map(), charlist()) :: keyword()
  def options(%{tls_ca: ca, tls_cert: cert, tls_key: key}, host) do
    own = if cert, do: last_valid([certfile: cert, keyfile: key || cert], &read_pair/1), else: []
    [verify: :verify_peer, log_level: :none] ++ trusted(ca, host) ++ own
  end

  # Closes the socket unless the server's certificate names the dialed host or a node. The CA may also
  # serve other services.
  @spec check_name(term(), map(), charlist()) :: {:ok, term()} | {:error, term()}
  def check_name(socket, %{tls_ca: nil}, _), do: {:ok, socket}

  def check_name(socket, _, host) do
    with {:ok, der} <- :ssl.peercert(socket),
         names = alternative_names(der),
         false <- Enum.any?(names, &names_node?/1) or names_host?(der, host) do
      :ssl.close(socket)
      listed = if names == [], do: "no host", else: Enum.map_join(names, ", ", &show_name/1)

      {:error,
       {:tls_alert,
        {:bad_certificate, "the server's certificate is for #{listed}, but must name #{host} or node-N.kathikon"}}}
    else
      true -> {:ok, socket}
      error -> tap(error, fn _ -> :ssl.close(socket) end)
    end
  end

  defp alternative_names(der) do
    {:OTPCertificate, fields, _, _} = :public_key.pkix_decode_cert(der, :otp)
    extensions = List.wrap(elem(fields, tuple_size(fields) - 1))

    for {:Extension, {2, 5, 29, 17}, _, names} <- extensions,
        {kind, _} = name <- names,
        kind in [:dNSName, :iPAddress],
        do: name
  end

  defp names_node?({kind, name}), do: kind == :dNSName and to_string(name) =~ ~r/\Anode-[0-9]+\.kathikon\z/i

  defp names_host?(der, host) do
    wanted =
      case :inet.parse_strict_address(host) do
        {:ok, address} -> [ip: address]
        _ -> [dns_id: :string.trim(host, :trailing, ~c".")]
      end

    :public_key.pkix_verify_hostname(der, wanted, match_fun: :public_key.pkix_verify_hostname_match_fun(:https))
  end

  defp show_name({:dNSName, name}), do: to_string(name)

  defp show_name({:iPAddress, bytes}) do
    case IO.iodata_to_binary(bytes) do
      <<a, b, c, d>> -> Enum.join([a, b, c, d], ".")
      address -> Enum.join(for(<<part::16 <- address>>, do: Integer.to_string(part, 16)), ":")
    end
  end

  # The client connects to an IP address, so the server name is what the certificate must match.
  defp trusted(nil, host) do
    check = [match_fun: :public_key.pkix_verify_hostname_match_fun(:https)]
    [server_name_indication: :string.trim(host, :trailing, ~c"."), customize_hostname_check: check] ++ authorities()
  end

  defp trusted(ca, host) do
    # A proxy may route by the server name, which must not be an IP address.
    name = if match?({:ok, _}, :inet.parse_address(host)), do: :disable, else: host
    cas = last_valid([cacertfile: ca], &[cacerts: read_certificates(&1[:cacertfile])])
    [server_name_indication: name, verify_fun: {&any_host/3, nil}] ++ cas
  end

  defp any_host(_, {:bad_cert, :hostname_check_failed}, state), do: {:valid, state}
  defp any_host(_, {:bad_cert, {:hostname_check_failed, _}}, state), do: {:valid, state}
  defp any_host(_, {:bad_cert, _} = reason, _), do: {:fail, reason}
  defp any_host(_, {:extension, _}, state), do: {:unknown, state}
  defp any_host(_, valid, state) when valid in [:valid, :valid_peer], do: {:valid, state}

  # OTP 24 cannot locate the system's CA certificates, so fall back to a common path.
  defp authorities do
    if function_exported?(:public_key, :cacerts_get, 0),
      do: [cacerts: apply(:public_key, :cacerts_get, [])],
      else: [cacertfile: "/etc/ssl/certs/ca-certificates.crt"]
  end

  # Returns what `read` returns, or its previous result if it raises. If the files have never been
  # valid, returns their paths, so that :ssl reports what is wrong with them.
  defp last_valid(paths, read) do
    tap(read.(paths), &:persistent_term.put({__MODULE__, paths}, &1))
  rescue
    _ -> :persistent_term.get({__MODULE__, paths}, paths)
  end

  defp read_certificates(path) do
    [_ | _] = for {:Certificate, der, _} <- read_pem(path), :public_key.pkix_decode_cert(der, :plain), do: der
  end

  defp read_pair(paths) do
    [own | _] = chain = read_certificates(paths[:certfile])
    {type, der, :not_encrypted} = entry = Enum.find(read_pem(paths[:keyfile]), &(elem(&1, 0) in @key_types))
    true = pair?(public_key(own), :public_key.pem_entry_decode(entry))
    [cert: chain, key: {type, der}]
  end

  defp read_pem(path) do
    # Opening a pipe a second time would block.
    true = File.regular?(path)
    text = File.read!(path)
    entries = :public_key.pem_decode(text)
    # The decoder skips a last entry that is cut off in its first line.
    true = length(entries) == length(Regex.scan(~r/^-(?!----END)/m, text))
    entries
  end

  defp public_key(der) do
    {:OTPCertificate, fields, _, _} = :public_key.pkix_decode_cert(der, :otp)
    {_, _, key} = fields |> Tuple.to_list() |> List.keyfind(:OTPSubjectPublicKeyInfo, 0)
    key
  end

  defp pair?({:ECPoint, _} = point, key) when elem(key, 0) == :ECPrivateKey, do: pair?({point, elem(key, 3)}, key)
  defp pair?(public, key), do: :public_key.verify("", :sha256, :public_key.sign("", :sha256, key), public)
end
