# frozen_string_literal: true

Gem::Specification.new do |gem|
  gem.name = "kathikon"
  gem.version = File.read("#{__dir__}/lib/kathikon.rb")[/VERSION = "(.+)"/, 1]
  gem.summary = "Client for Kathikon, a replicated job queue: enqueue jobs and run workers, with or without Rails"
  gem.authors = ["The authors of Kathikon"]
  gem.license = "Apache-2.0"
  gem.required_ruby_version = ">= 3.1"
  gem.files = Dir.chdir(__dir__) { Dir["lib/**/*.rb", "exe/*", "README.md", "LICENSE"].sort }
  gem.add_dependency "logger" # comes with Ruby, but Bundler hides it from Ruby 4.0 on unless a gem names it
  gem.bindir = "exe"
  gem.executables = ["kathikon-ruby"]
end
