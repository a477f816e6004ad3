# Prints the public API of the Elixir package on ERL_LIBS, in the format that test_package_compatibility.sh describes.
# Everything with documentation is public.
:ok = Application.load(:kathikon)

# The documentation calls these fields the package's own.
internal = %{
  Kathikon.Job => [:lease, :options],
  Kathikon.Client => [:nodes, :timeout, :secret, :tls, :turns, :spool, :explicit, :owns_spool, :bound],
  Kathikon.Testing.Nodes => [:owner]
}

for module <- Application.spec(:kathikon, :modules),
    {:docs_v1, _, _, _, %{"en" => _}, _, entries} <- [Code.fetch_docs(module)] do
  name = inspect(module)
  IO.puts(name)
  Code.ensure_loaded!(module)

  for {{kind, entry, most}, _, _, doc, facts} <- entries,
      doc != :hidden,
      arity <- (most - Map.get(facts, :defaults, 0))..most do
    IO.puts("#{name}.#{entry}/#{arity} is a #{kind}")
  end

  if function_exported?(module, :__struct__, 0) do
    for field <- Map.keys(module.__struct__()) -- Map.get(internal, module, []), do: IO.puts("#{name} field #{field}")
  end

  if function_exported?(module, :behaviour_info, 1) do
    for {callback, arity} <- module.behaviour_info(:callbacks) -- module.behaviour_info(:optional_callbacks) do
      IO.puts("#{name} requires #{callback}/#{arity}")
    end
  end
end

# A running worker starts its watchdog's VM with this function, even after the package was upgraded.
if Code.ensure_loaded?(Kathikon.Watchdog) and function_exported?(Kathikon.Watchdog, :main, 0) do
  IO.puts("Kathikon.Watchdog.main/0 is a function")
end
