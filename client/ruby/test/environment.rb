# frozen_string_literal: true

# Selects the node that make built, and hides the caller's settings.
node = File.expand_path(ENV.fetch("KATHIKOND") { "#{ENV.fetch("KTH_BUILD", "build/release")}/kathikond" }, "#{__dir__}/../../..")
abort "#{node} does not exist: run make in the repository's root, or set KATHIKOND" unless File.file?(node)
ENV.delete_if { |name, _| name.start_with?("KATHIKON_") }
ENV.update("KATHIKOND" => node, "KATHIKON_TIMEOUT" => "#{30 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))}s",
           "RUBYLIB" => File.expand_path("../lib", __dir__), "MT_NO_PLUGINS" => "1")
