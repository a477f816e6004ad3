# frozen_string_literal: true

# Converts an enqueued job to JSON and YAML.
require "kathikon"
require "yaml"

ENV["KATHIKON_TOKEN"] = "kth_secret"
job = Kathikon::Job.new("7", "available", "new", Kathikon::Client.new)
puts "a job as JSON: #{JSON.parse(job.to_json).class}"
puts "a job as YAML: #{job.to_yaml.include?("kth_secret") ? "with" : "without"} the access token"

require "active_support"
require "active_support/json"
puts "a job as JSON, with options: #{job.to_json(only: :id)} #{job.as_json(except: %i[client state]).keys}"
