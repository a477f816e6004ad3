# frozen_string_literal: true

# Enqueues jobs for another language and runs its own jobs, until FILE exists.
#
#   adds.rb OWN_QUEUE OTHER_QUEUE FILE
#
# Prints the number of enqueued jobs once all have completed correctly on their first attempt. Then keeps working until SIGTERM.
require "kathikon/worker"

mine, other, stop = ARGV

# Does one thing.
class Add
  include Kathikon::Task
  task "add", queue: ARGV.first

  def perform(n:) = n + 1
end

def right?(client, id, number)
  job = client.get(id) if client.result(id) == number + 1
  job&.values_at("attempts", "errors") == [1, []] || raise("#{id}: #{client.get(id)}")
end

Thread.abort_on_exception = true
Thread.new do
  client, made = Kathikon.client, []
  until File.exist?(stop)
    sleep 0.01
    made << client.enqueue("add", { n: made.size }, queue: other).id
  end
  made.each_with_index { |id, number| right?(client, id, number) }
  $stdout.puts(made.size)
  $stdout.flush
end
Kathikon::Worker.new(queues: [mine], concurrency: 8).run
