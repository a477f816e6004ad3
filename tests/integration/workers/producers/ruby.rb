# frozen_string_literal: true

# The conformance producer for the Ruby package.
require "resolv"
require_relative "../../../../client/ruby/lib/kathikon"

# Asks the rig's DNS server.
module RigResolver
  def getaddrinfo(host, *rest)
    return super if host != "queue.test" || rest.last == Socket::AI_NUMERICHOST
    found = Resolv::DNS.open(nameserver_port: [["127.0.0.1", Integer(ENV.fetch("DNS_PORT"))]]) { |dns| dns.getaddresses("#{host}.") }
    raise SocketError, "the lookup failed" if found.empty?
    found.flat_map { |address| super(address.to_s, *rest) }
  end
end
Addrinfo.singleton_class.prepend(RigResolver)

# Imitates OpenTelemetry, which also keeps the current span in a fiber-local variable.
module OpenTelemetry
  module Trace
    module Propagation
      module TraceContext
        def self.text_map_propagator = self
        def self.inject(carrier) = carrier.update(Thread.current[:trace_headers].to_h.transform_keys(&:to_s))
      end
    end
  end
end

def options_of(given) = { **given, **given.slice(:at, :expires_at).transform_values { |time| Time.at(time) } }
def job_of(task:, args:, options:) = Kathikon::NewJob.new(task, args, **options_of(options))

# The task of the call `submit`, which sets its defaults.
class Submitted
  include Kathikon::Task
end

def submit(defaults:, options: {}, id: nil, copy: {}, beside: {})
  Submitted.task("t", **options_of(defaults))
  job = Submitted.set(**options_of(options), **{ id: id }.compact).job.with(**options_of(copy))
  Kathikon.client.enqueue(job, **options_of(beside)).id
end

def results(endless:, ids:, queue:)
  waits = (endless + ids).map { |id| Thread.new { Kathikon.client.result(id) } }
  Kathikon.client.enqueue("t", {}, queue: queue)
  waits.last(ids.size).map(&:value)
end

def outcome(command)
  Thread.current[:trace_headers] = command[:trace]
  jobs = command[:jobs].map { |job| job_of(**job) }
  command[:do] == "bulk" ? Kathikon.client.enqueue_many(jobs) : Kathikon.client.enqueue(jobs.first).outcome
rescue Kathikon::Invalid, ArgumentError
  "invalid"
rescue Kathikon::OutcomeUnknown => e
  "unknown: #{e.message}"
end

def manage(call:, with:)
  return send(call, **with) if %w[submit results].include?(call)
  client = Kathikon.client
  with[:schedules]&.each_value { |rule| rule[:job] = Kathikon::NewJob.new("t") }
  return plain(client.jobs(**with).public_send(call.sub("list", "each"))) unless client.respond_to?(call)
  found = client.public_send(call, *with.slice(:id, :name, :prefix).values, **with.except(:id, :name, :prefix))
  plain(found) unless call.start_with?("pause", "resume", "delete")
rescue Kathikon::Invalid, ArgumentError => e
  "invalid: #{e.message}"
rescue Kathikon::ResultDropped => e
  "dropped: #{e.message}"
rescue Kathikon::JobFailed => e
  "failed: #{e.message}"
rescue Kathikon::Refused
  "refused"
end

def plain(value)
  return value.to_h if value.is_a?(Struct) || value.is_a?(Hash)
  value.is_a?(Enumerable) ? value.map { |item| plain(item) } : value
end

# Forks as uWSGI does, which only resets Ruby's threads.
def fork_in_c
  require "fiddle"
  split, reset = %w[fork rb_thread_atfork].map { |name| Fiddle::Function.new(Fiddle::Handle::DEFAULT[name], [], Fiddle::TYPE_INT, need_gvl: true) }
  child = split.call
  return Process.wait(child) unless child.zero?
  reset.call
  yield
  exit!
end

$stdout.sync = true
Kathikon.client # An invalid setting raises here, where no command rescues the error.
$stdin.each_line do |line|
  command = JSON.parse(line, symbolize_names: true)
  next puts(JSON.generate(manage(**command))) if command[:call]
  command[:do] == "fork" ? fork_in_c { puts outcome(command) } : puts(outcome(command))
end
