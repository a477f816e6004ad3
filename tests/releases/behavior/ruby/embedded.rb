# frozen_string_literal: true

# An embedded worker with more overdue handlers than slots. The handlers then return.
require "kathikon/worker"

GATE = Thread::Queue.new

class Overdue
  include Kathikon::Task
  task "overdue", queue: "embedded", time_limit: 0.1, max_attempts: 1

  def perform = GATE.pop
end

class Later
  include Kathikon::Task
  task "later", queue: "embedded"

  def perform = nil
end

def state(job) = Kathikon.client.get(job.id)["state"]

errors = []
Kathikon::Worker.new(concurrency: 1, health_file: "health", on_error: ->(error, job) { errors << error unless job }).start do
  sleep 0.1 until File.exist?("health")
  Array.new(2) { Overdue.enqueue }.each { |job| sleep 0.1 until state(job) == "discarded" }
  GATE.close
  job = Later.enqueue
  sleep 0.1 while File.exist?("health") && !(errors.any? && state(job) == "completed")
  puts "embedded worker, job after overdue handlers: #{state(job)}; worker errors=#{errors.size}"
end
