# frozen_string_literal: true

require "active_job"
require_relative "rails_queues"
require_relative "task"

module Kathikon
  # Runs Active Job jobs in a Kathikon worker.
  module ActiveJobs
    # Marks an exception for which Rails has stopped retrying the job.
    module Final; end

    ANY = Task::HandlerOptions.new(owner: name, discard_on: [Final])
    Task.others = ->(attempt) { ANY if attempt.args.is_a?(Hash) && attempt.args.key?("job_class") }

    # Rails reports how it handled an exception only through these notifications, which fire in the
    # job's thread.
    ActiveSupport::Notifications.subscribe(/\A(discard|retry_stopped|enqueue_retry)\.active_job\z/) do |name, *, fields|
      Thread.current.thread_variable_set(:kathikon_event, [fields[:job].job_id, name[/\w+/].to_sym, fields[:error]])
    end

    class << self
      def handle(data)
        attempt = Kathikon.current
        before = data["executions"].to_i + attempt.attempt - 1 # include the cluster's retries after crashes and unhandled errors
        Thread.current.thread_variable_set(:kathikon_event, nil)
        ActiveJob::Base.execute({ **data, "provider_job_id" => attempt.id, "executions" => before })
        what, error = event_of(data)
        raise error.extend(Final) if what == :discard && error
        "tried again after #{error.class}: #{error.message}" if what == :enqueue_retry && error
      rescue StandardError => e
        raise Unknown if e.is_a?(NameError) && data["job_class"].safe_constantize.nil? # a newer deploy may define the class
        raise event_of(data).first == :retry_stopped ? e.extend(Final) : e
      end

      # Loads the Rails application's jobs and tasks, and sets the worker options so that each job
      # runs inside the Rails reloader, like a web request.
      def prepare(options)
        application = ::Rails.application
        application.eager_load!
        unless options[:queues]
          options[:optional_queues] = RailsQueues.inferred
          options[:queues] = [*Task.names.values.map(&:queue), *RailsQueues.declared].map(&:to_s).uniq
        end
        options[:around] = ->(_, &work) { application.reloader.wrap(&work) }
      end

      private

      # Returns the last notification for this job as [event, exception], or an empty array.
      def event_of(data)
        id, *event = Thread.current.thread_variable_get(:kathikon_event)
        id == data["job_id"] ? event : []
      end
    end
  end
end

module ActiveJob
  module QueueAdapters
    # The Active Job adapter. Enable it with `config.active_job.queue_adapter = :kathikon`.
    #
    # A job's id in the cluster is its Rails `job_id`. Each retry by `retry_on` is a new job in the
    # cluster, with a new id but the same Rails `job_id`.
    class KathikonAdapter
      BASE_PRIORITY = 1000 # the cluster priority for Rails priority 0 or nil; Rails runs lower numbers first

      def enqueue(job) = enqueue_at(job, nil)

      def enqueue_at(job, timestamp)
        new = build_job(job, timestamp)
        job.provider_job_id = new.id
        Kathikon.client.enqueue(new)
      rescue Kathikon::Conflict
        raise unless retries?(job) # an earlier attempt enqueued this retry before its worker died
      end

      # Enqueues jobs in bulk for `perform_all_later`. Returns the number of jobs.
      def enqueue_all(jobs)
        many = jobs.map { |job| build_job(job, job.scheduled_at) }
        Kathikon.client.enqueue_many(many)
        jobs.zip(many) { |job, new| job.provider_job_id, job.successfully_enqueued = new.id, true }
        jobs.size
      end

      # Tells Rails to enqueue only after the transaction commits, because jobs are stored outside
      # the application's database.
      def enqueue_after_transaction_commit? = true

      # Returns whether the current job should stop. Active Job continuations call this.
      def stopping? = !Kathikon.current&.stop_reason.nil?

      private

      def build_job(job, timestamp)
        name = retries?(job) ? { key: "#{Kathikon.current.id} again" } : { id: job.job_id }
        Kathikon::NewJob.new(job.class.name, job.serialize, queue: job.queue_name, at: timestamp && Time.at(timestamp.to_f),
                                                            priority: (BASE_PRIORITY - job.priority.to_i).clamp(0, 65_535), **name)
      end

      def retries?(job) = Kathikon.current&.args.is_a?(Hash) && Kathikon.current.args["job_id"] == job.job_id
    end
  end
end
