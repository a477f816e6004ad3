# frozen_string_literal: true

require "kathikon"
require "kathikon/testing"

# In an isolated suite, this task's own client must reach an empty sandbox in each test.
class Bill
  include Kathikon::Task
  task "bill", client: Kathikon::Client.new(ENV.fetch("PRODUCTION_URL"))
  def perform = nil
end

Kathikon::Testing.isolate
2.times do
  Kathikon::Testing.sandbox_or_node { |url| Kathikon::Client.new(url).get(Bill.enqueue.id) }
end
