# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # Raises Invalid for a job in a batch's block that would not join the batch, because the batch would finish without that job.
    module BatchGuard
      # Remembers whether a transaction encloses a batch's block. Any other transaction ends before the batch closes.
      module Filling
        attr_reader :in_transaction # internal to the package

        def fill
          @in_transaction = BatchGuard.transaction?
          super
        end
      end

      # Checks `perform_later` and `deliver_later`.
      module Enqueuing
        attr_writer :kathikon_sent # internal: whether the job has reached the adapter

        def enqueue(...)
          return super if Execution.of(self) || !BatchGuard.member?(self)
          BatchGuard.reject_deferred(self) if Batch.current.in_transaction && BatchGuard.deferred?(self)
          @kathikon_sent = false
          enqueued = super
          # A library can also defer the job, which shows only afterward.
          BatchGuard.reject_deferred(self) if enqueued && !@kathikon_sent && (Batch.current.in_transaction || !BatchGuard.transaction?)
          enqueued
        end
      end

      class << self
        # Adds the checks to Rails. From 8.1.2 on, Rails defers `perform_all_later` in a module that can precede ours.
        def install
          Batch.prepend(Filling)
          ActiveJob::Base.prepend(Enqueuing)
          guard_bulk(ActiveJob.singleton_class, defers: false) if ActiveJob.respond_to?(:perform_all_later)
          "ActiveJob::EnqueueAfterTransactionCommit::ActiveJobMethods".safe_constantize&.then { |owner| guard_bulk(owner, defers: true) }
        end

        # Returns whether the job must join the current batch. Raises Invalid if the job has another adapter.
        def member?(job)
          return false unless Batch.current
          case job.queue_adapter
          when ActiveJob::QueueAdapters::KathikonAdapter then true
          when ActiveJob::QueueAdapters::InlineAdapter, ActiveJob::QueueAdapters::TestAdapter then false
          else reject(job, "it uses #{job.queue_adapter.class}. Set `self.queue_adapter = :kathikon`, or enqueue the job outside the block")
          end
        end

        # Returns whether the thread is in a transaction other than that of a test.
        def transaction? = Transactions.connections(Attempt.new({})).any?

        # Returns whether Rails enqueues the job only after the open transactions have committed.
        def deferred?(job)
          return false unless defined?(ActiveJob::EnqueueAfterTransactionCommit) && job.is_a?(ActiveJob::EnqueueAfterTransactionCommit)
          setting = job.class.enqueue_after_transaction_commit
          ActiveJob::VERSION::MAJOR == 7 ? setting != :never : setting && !%i[never default].include?(setting)
        end

        def reject_deferred(job) = reject(job, "its enqueue waits for a commit after the batch has closed. Open the batch outside the transaction")

        private

        def reject(job, why) = raise(Invalid.new("#{job.class} cannot join batch #{Batch.current.id}, because #{why}", field: "batch"))

        def guard_bulk(owner, defers:)
          owner.prepend(Module.new do
            define_method(:perform_all_later) do |*jobs|
              members = jobs.flatten.select { |job| BatchGuard.member?(job) }
              members.each { |job| BatchGuard.reject_deferred(job) if defers && Batch.current.in_transaction && BatchGuard.deferred?(job) }
              super(*jobs)
            end
          end)
        end
      end
    end
  end
end
