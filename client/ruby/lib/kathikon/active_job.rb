# frozen_string_literal: true

require "active_job"
require_relative "rails_queues"
require_relative "task"

module Kathikon
  # Runs the jobs of Rails in a worker.
  module ActiveJobs
    # Marks exceptions after which Rails does not try again.
    module Final; end

    ANY = Task::Manner.new(owner: name, discard_on: [Final])
    Task.others = ->(attempt) { ANY if attempt.args.is_a?(Hash) && attempt.args.key?("job_class") }

    # What Rails makes of an exception it says in events alone, in the thread of the job.
    ActiveSupport::Notifications.subscribe(/\A(discard|retry_stopped|enqueue_retry)\.active_job\z/) do |name, *, words|
      Thread.current.thread_variable_set(:kathikon_event, [words[:job].job_id, name[/\w+/].to_sym, words[:error]])
    end

    class << self
      def handle(data)
        attempt = Kathikon.current
        before = data["executions"].to_i + attempt.attempt - 1 # those by the cluster follow what Rails does not handle, and deaths of workers
        Thread.current.thread_variable_set(:kathikon_event, nil)
        ActiveJob::Base.execute({ **data, "provider_job_id" => attempt.id, "executions" => before })
        what, error = event_of(data)
        raise error.extend(Final) if what == :discard && error
        "tried again after #{error.class}: #{error.message}" if what == :enqueue_retry && error
      rescue StandardError => e
        raise Unknown if e.is_a?(NameError) && data["job_class"].safe_constantize.nil? # perhaps a newer release knows the class
        raise event_of(data).first == :retry_stopped ? e.extend(Final) : e
      end

      # Has a worker serve the application: its jobs and tasks are known, and each runs as a request does.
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

      # What Rails last made of an exception of this job, and that.
      def event_of(data)
        id, *event = Thread.current.thread_variable_get(:kathikon_event)
        id == data["job_id"] ? event : []
      end
    end
  end
end

module ActiveJob
  module QueueAdapters
    # `config.active_job.queue_adapter = :kathikon`. In the cluster a job has the id that it has in Rails. What `retry_on` enqueues again is
    # another job there, with the same id for Rails.
    class KathikonAdapter
      USUAL = 1000 # the priority in the cluster of 0 or none in Rails, where a lower number goes first

      def enqueue(job) = enqueue_at(job, nil)

      def enqueue_at(job, timestamp)
        new = made(job, timestamp)
        job.provider_job_id = new.id
        Kathikon.client.enqueue(new)
      rescue Kathikon::Conflict
        raise unless retries?(job) # else its worker had come so far before it died
      end

      # For `perform_all_later`.
      def enqueue_all(jobs)
        many = jobs.map { |job| made(job, job.scheduled_at) }
        Kathikon.client.enqueue_many(many)
        jobs.zip(many) { |job, new| job.provider_job_id, job.successfully_enqueued = new.id, true }
        jobs.size
      end

      # Jobs live outside of the application's database: they wait for its commit.
      def enqueue_after_transaction_commit? = true

      # For jobs that can be continued.
      def stopping? = !Kathikon.current&.stop_reason.nil?

      private

      def made(job, timestamp)
        name = retries?(job) ? { key: "#{Kathikon.current.id} again" } : { id: job.job_id }
        Kathikon::NewJob.new(job.class.name, job.serialize, queue: job.queue_name, at: timestamp && Time.at(timestamp.to_f),
                                                            priority: (USUAL - job.priority.to_i).clamp(0, 65_535), **name)
      end

      def retries?(job) = Kathikon.current&.args.is_a?(Hash) && Kathikon.current.args["job_id"] == job.job_id
    end
  end
end
