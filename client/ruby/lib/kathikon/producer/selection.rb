# frozen_string_literal: true

require_relative "../base/settings"
require_relative "../errors"
require_relative "../handler/results"

module Kathikon
  # The states of the jobs that wait to run.
  WAITING = %w[scheduled retryable available].freeze

  # The numbers of jobs that a bulk action changed and could not change. `reason` explains the first failure.
  # `given_up` and `resumed` count stopped jobs. `stopped` and `expired` count the retried jobs that do not run.
  BulkResult = Struct.new(:done, :refused, :reason, :given_up, :resumed, :stopped, :expired)

  # The jobs that match the filters of Client#jobs. The bulk actions return a BulkResult, and raise
  # ArgumentError if there is no filter.
  class Selection
    include Enumerable

    FINAL = %w[completed discarded cancelled].freeze
    private_constant :FINAL
    # The order in which jobs advance, so that a scan follows them. Internal to the package.
    STATES = [*WAITING, "executing", *FINAL].freeze

    # Yields the rows of a list, one page at a time. Internal to the package.
    def self.rows(client, path, **query, &block)
      return enum_for(:rows, client, path, **query) unless block
      while query
        page = client.request("GET", path, query: { limit: Results::PAGE, **query })
        page.fetch(File.basename(path)).each(&block)
        query = page["cursor"] && { **query, cursor: page["cursor"] }
      end
    end

    # Internal to Client#jobs.
    def initialize(client, **filters)
      Settings.check_options(filters, %i[queue task tag group batch states], "filter")
      @client = client
      @states = states_of(filters[:states]) if filters.key?(:states)
      @where = filters.except(:states).to_h { |name, value| [name, text_of(name, value)] }
    end

    # Yields each job's record without its arguments and result.
    def each(&block) = block ? list({}, &block) : enum_for(:each)

    # Yields the full records, as Client#get returns them. This is slower than `each`.
    def full(&block) = block ? list({ whole: true }, &block) : enum_for(:full)

    # Returns the number of jobs. The cluster scans them, so prefer Client#queue for a whole queue.
    def count(*item)
      return super if block_given? || !item.empty?
      run(:retry, @states || STATES, dry: true).done # a dry cancel would also scan for stopped jobs
    end

    # Cancels the waiting jobs, and asks the running jobs to stop.
    def cancel_all(&block) = run(:cancel, @states || [*WAITING, "executing"], request: true, &block)

    # Retries the discarded jobs, or the jobs in the selected states.
    def retry_all(&block) = run(:retry, @states || ["discarded"], &block)

    # Deletes the finished jobs, or the jobs in the selected states.
    def delete_all(&block) = run(:delete, @states || FINAL, &block)

    # Works like Client#request, but treats an unused queue as empty. Internal to the package.
    def request(...)
      @client.request(...)
    rescue NotFound
      @where[:queue] ? { "jobs" => [] } : raise
    end

    private

    def states_of(given)
      states = Array(given).map(&:to_s)
      return STATES & states if states.any? && (states - STATES).empty?
      raise ArgumentError, "states: expected some of #{STATES.join(", ")}, not #{given.inspect}"
    end

    # Rejects nil, because a missing value must not select all jobs.
    def text_of(name, value)
      value = value.task_name if value.respond_to?(:task_name)
      return value.to_s if (value in String | Symbol | Integer | Class) && !value.to_s.empty?
      raise ArgumentError, "#{name}: expected a non-empty String, not #{value.inspect}"
    end

    def list(query, &block)
      (@states || STATES).each { |state| Selection.rows(self, "/v1/jobs", **@where, **query, state: state, &block) }
      self
    end

    def run(action, states, **fields)
      raise ArgumentError, "#{action}_all takes no block; pass filters to jobs, or use each" if block_given?
      raise ArgumentError, "#{action}_all needs a filter, such as jobs(queue: ...)" unless fields[:dry] || @states || @where.any?
      BulkResult.new(0, 0, nil, 0, 0, 0, 0).tap { |total| apply(action, { where: { **@where, states: states }, **fields }, total) }
    end

    # Sends a request and its continuations, and adds their responses to the total.
    def apply(action, body, total)
      while body
        # A delete gets its continuation token first, so that a resent request finds the jobs that a failed node has cancelled.
        part = request("POST", "/v1/jobs/#{action}", body, query: action == :delete && body[:where] ? { run_ms: 0 } : {})
        %w[done refused given_up resumed stopped expired].each { |name| total[name] += part[name].to_i }
        total.reason ||= part["detail"] if total.refused.positive?
        body = part["more"] && { next: part["next"] }
      end
    end
  end
end
