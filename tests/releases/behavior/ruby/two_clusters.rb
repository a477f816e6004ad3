# frozen_string_literal: true

# A worker with one task on the default cluster, and one on the cluster whose URL is the argument.
require "kathikon/worker"

class Mail
  include Kathikon::Task
  task "mail", queue: "mail"
  def perform = nil
end

class Bill
  include Kathikon::Task
  task "bill", queue: "bill", client: Kathikon::Client.new(ARGV[0])
  def perform = nil
end

Kathikon::Worker.new(queues: %w[urgent mail bill], concurrency: 1).run
