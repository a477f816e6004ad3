# frozen_string_literal: true

# Runs the steps of ../test_defaults.py with the Ruby package.
require "json"
require_relative "../../../../client/ruby/lib/kathikon"

def options_of(given) = given.to_h { |name, value| [name, %i[at expires_at].include?(name) ? Time.at(value) : value] }

def task_class(name, defaults)
  constant = name.capitalize
  return Object.const_get(constant) if Object.const_defined?(constant)
  Object.const_set(constant, Class.new { include Kathikon::Task }).tap { |created| created.task(name, **defaults) }
end

def send_step(client, task:, defaults:, call:, path:, late:)
  job = task_class(task, options_of(defaults)).set(**options_of(call)).job
  case path
  when "single" then return client.enqueue(job).id
  when "set" then return client.enqueue(job.with(**late)).id
  when "beside" then return client.enqueue(job, **late).id
  when "hash" then return client.enqueue(job, late).id
  when "bulk" then client.enqueue_many([job])
  else client.schedule(task, "0 0 29 2 *", job)
  end
  job.id
end

$stdout.sync = true
$stdin.each_line do |line|
  puts "id #{send_step(Kathikon.client, **JSON.parse(line, symbolize_names: true))}"
rescue Kathikon::Invalid, ArgumentError
  puts "raises"
end
