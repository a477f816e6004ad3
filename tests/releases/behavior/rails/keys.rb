# frozen_string_literal: true

# Keyed Active Jobs during an upgrade. This version stores the keys, today's package enqueues them again and adds a job, and
# this version's worker runs all the jobs.
require "logger"
require "active_job"
require "kathikon/worker"

ActiveJob::Base.logger = Logger.new(nil)
$stdout.sync = true

# Serializes the fields of Sentry and OpenTelemetry, with or without fresh ids.
class KeyedJob < ActiveJob::Base
  queue_as :keys

  def serialize
    ids = { "trace_propagation_headers" => { "sentry-trace" => "#{SecureRandom.hex(16)}-#{SecureRandom.hex(8)}" } } if arguments.first
    super.merge("_sentry" => { **ids.to_h, "user" => { "id" => 7 } }, "__otel_headers" => [%w[tenant acme]])
  end

  def deserialize(data) = super.tap { @received = "user=#{data.dig("_sentry", "user", "id")} tenant=#{data["__otel_headers"].to_h["tenant"]}" }
  def perform(_is_traced) = @received
end

# Returns the outcome of an enqueue.
def enqueue(key)
  Kathikon.client.enqueue(KeyedJob.new(key != "untraced"), key: key).outcome
rescue Kathikon::Conflict
  "conflict"
end

if ARGV.first == "again"
  puts "a stored key without trace ids, enqueued by today's package: #{enqueue("untraced")}"
  %w[traced added].each { |key| enqueue(key) }
  puts "three keys, enqueued by two packages: jobs=#{Kathikon.client.queue("keys")["counts"]["available"]}"
else
  %w[untraced traced].each { |key| enqueue(key) }
  puts "a traced keyed job, enqueued again: #{enqueue("traced")}"
  system({ "RUBYLIB" => File.expand_path("../../../../client/ruby/lib", __dir__) }, RbConfig.ruby, __FILE__, "again", exception: true)
  Kathikon::Worker.new(queues: ["keys"]).start do
    %w[untraced traced added].each { |key| puts "the #{key} keyed job: #{Kathikon.client.result(Kathikon::NewJob.id_of(key))}" }
  end
end
