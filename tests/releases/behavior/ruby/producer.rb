# frozen_string_literal: true

# Enqueues jobs inside a trace, and prints their ids for database_driver/clients.py.
require "kathikon"

# Debian does not package OpenTelemetry, and a producer needs only these methods from it.
module OpenTelemetry
  module Trace
    module Propagation
      module TraceContext
        def self.text_map_propagator = self
        def self.inject(carrier) = carrier.update("traceparent" => "00-#{"1" * 32}-#{"2" * 16}-01")
      end
    end
  end
end

if ARGV[0] == "costs"
  puts "enqueue #{Array.new(10) { Kathikon.client.enqueue("idle").id }.join(" ")}"
  jobs = Array.new(200) { Kathikon::NewJob.new("idle", {}) }
  Kathikon.client.enqueue_many(jobs)
  puts "enqueue_many #{jobs.map(&:id).join(" ")}"
else
  JSON.parse(ARGV[1], symbolize_names: true).each do |options|
    puts Kathikon.client.enqueue("idle", {}, **options).id
  rescue Kathikon::Error, TypeError, ArgumentError => e
    puts e.class
  end
end
