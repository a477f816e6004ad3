# frozen_string_literal: true

# Enqueues for another language and works for it, until a file is there: adds.rb QUEUE_OF_MINE QUEUE_OF_THE_OTHER FILE
#
# Prints how many jobs it made once each has ended with the right result, in its first attempt. Then it works on until SIGTERM.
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
