# frozen_string_literal: true

require "kathikon/worker"

# The task of the Ruby client of test_clients.py.
class Mail
  include Kathikon::Task
  task "mail", queue: ARGV.first

  def perform = $stdout.write("ran\n")
end

$stdout.sync = true
$stdin.each_line do
  Kathikon.client.enqueue(Mail.job)
  puts "enqueued"
end
Kathikon::Worker.new(queues: ARGV).run
