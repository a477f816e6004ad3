defmodule TLSTest do
  # Tests that PEM files are reread, and that invalid contents do not replace valid ones.
  use ExUnit.Case, async: true
  alias Kathikon.{Job, TLS}

  setup do
    directory = Path.join(System.tmp_dir!(), Job.new_id())
    File.mkdir!(directory)
    on_exit(fn -> File.rm_rf!(directory) end)
    [files: Map.new([:tls_ca, :tls_cert, :tls_key], &{&1, "#{directory}/#{&1}"})]
  end

  # Returns a self-signed certificate and its key as PEM.
  defp generate(algorithm) do
    arguments = ~w(req -x509 -nodes -subj /CN=test -keyout /dev/stdout -newkey #{algorithm})
    {text, 0} = System.cmd("sh", ["-c", ~S(openssl "$@" 2>/dev/null | cat), "sh" | arguments])
    text |> :public_key.pem_decode() |> Enum.sort() |> Enum.map(&:public_key.pem_encode([&1]))
  end

  defp load(files, ca, cert, key) do
    for {name, text} <- [tls_ca: ca, tls_cert: cert, tls_key: key], do: File.write!(files[name], text)
    options = TLS.options(files, ~c"localhost")
    {options[:cacerts], options[:cert]}
  end

  defp der(pem), do: for({:Certificate, der, _} <- :public_key.pem_decode(pem), do: der)

  for algorithm <- ["ec -pkeyopt ec_paramgen_curve:P-256", "ed25519", "rsa:1024"] do
    test "files are replaced only when they are complete and match (#{algorithm})", %{files: files} do
      [[old, old_key], [new, new_key]] = for _ <- 1..2, do: generate(unquote(algorithm))
      assert load(files, old, old, old_key) == {der(old), der(old)}
      assert load(files, "", new, old_key) == {der(old), der(old)}

      for size <- [5, 100] do
        cut = &binary_part(&1, 0, size)
        assert load(files, new <> cut.(old), new, cut.(new_key)) == {der(old), der(old)}
      end

      assert load(files, new <> old, new, new_key) == {der(new <> old), der(new)}
    end
  end
end
