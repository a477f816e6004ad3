# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # A delayed member that a keyed batch has skipped, because its position is taken. The cluster reports the same
    # conflict for a later time as for different work, so only the stored job shows whether work is lost.
    module SkippedMember
      class << self
        # Logs an error if the class or the arguments of the NewJob differ from those of the stored member.
        def check(batch, job)
          stored = batch.stored_member(job.id)
          return report(batch, job, "the class #{stored["worker"]}") if stored["worker"] != job.worker
          return warn_unchecked unless stored["args"].is_a?(Hash)
          report(batch, job, "other arguments") if Changes.between(stored["args"], JSON.parse(Kathikon.to_json(job.args))).include?("arguments")
        rescue StandardError
          warn_unchecked
        end

        private

        def report(batch, job, difference)
          Kathikon.log(:error, "batch #{batch.id} skipped a delayed #{job.worker}, because job #{job.id} holds its position and has " \
                               "#{difference}. Add the same jobs in the same order in every attempt, or give each member a key")
        end

        def warn_unchecked
          Warnings.once("a keyed batch skipped a delayed job whose position is taken, and cannot check that the stored job is the same. " \
                        "The check needs the inspect or claim permission on the job's queue, and a job that has not been removed")
        end
      end
    end
  end
end
