# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # A delayed member of a keyed batch whose position is taken. The cluster reports the same conflict for a
    # later time as for different work, so only the stored job shows whether skipping the member loses work.
    module SkippedMember
      # Returns whether the class or the arguments of the NewJob differ from those of the stored member. Returns
      # nil if the user cannot read the member.
      def self.differs?(batch, job)
        stored = batch.stored_member(job.id)
        return true if stored["worker"] != job.worker
        Changes.between(stored.fetch("args").to_hash, JSON.parse(Kathikon.to_json(job.args))).include?("arguments")
      rescue StandardError
        Warnings.once("a keyed batch skipped a delayed job whose position is taken, and cannot check that the stored job is the same. " \
                      "The check needs the inspect or claim permission on the job's queue, and a job that has not been removed")
      end
    end
  end
end
