# frozen_string_literal: true

# A worker that runs each task or Active Job in an Active Record transaction.
require "kathikon/worker"
require_relative "combination"

def transact(combination, job, tries: 2, &work)
  Invoice.transaction do
    work.call
    raise ActiveRecord::SerializationFailure if combination.hook == "failing commit" && job.attempt == 1
  end
  combination.note("commit")
rescue Exception
  combination.note("rollback")
  retry if combination.hook == "retrying hook" && (tries -= 1).positive?
  raise unless combination.hook == "swallowing hook"
end

writer = Mutex.new # an Active Job's successor must not start before its predecessor's transaction has ended
around = lambda do |job, &work|
  combination = Combination.new(**(job.args.dig("arguments", 0) || job.args).slice(*Combination.members.map(&:to_s)))
  Invoice.connection_pool.with_connection do
    combination.waits? ? transact(combination, job, &work) : writer.synchronize { transact(combination, job, &work) }
  end
end
Kathikon::Worker.new(queues: ["hooked"], concurrency: 20, around: around).run
