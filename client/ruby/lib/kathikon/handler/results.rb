# frozen_string_literal: true

require_relative "../errors"

module Kathikon
  # The outcome of one job. `error` is the last failure reason, or nil if the job completed.
  Outcome = Struct.new(:id, :worker, :state, :result, :error) do
    remove_method :result

    # Returns the handler's return value. Raises ResultDropped if the worker could not store that value.
    def result = Results.read(id, self[:result])
  end

  # Returns a job's `args`, `result` or `meta` from a response, as parsed JSON, a text String, a
  # binary String or nil.
  def self.payload(job, name)
    job.fetch(name) { job["#{name}_text"] || job["#{name}_base64"]&.unpack1("m") }
  end

  # Returns a deep copy of parsed JSON, but shares any other object that a hook has added. Internal to the package.
  def self.copy(value)
    return value.map { |item| copy(item) } if value.instance_of?(Array)
    return value.transform_values { |item| copy(item) } if value.instance_of?(Hash)
    value.instance_of?(String) ? value.dup : value
  end

  # An Enumerable of Outcome objects that fetches further pages on demand.
  #
  # If the jobs belong to a batch, `counts` is a Hash with the batch's "state" and its "completed",
  # "cancelled" and "discarded" counts. `gone` is the number of missing jobs, which is final only
  # after the last page.
  class Results
    include Enumerable

    PAGE = 1000 # jobs per page; a node returns fewer if the results are large

    CONTINUED_AS = "kathikon_continued_as" # the key in the result of an Active Job that continues as a new job
    DROPPED = "kathikon_dropped_result" # the only key of the marker that replaces a dropped result

    attr_reader :counts, :gone

    # Returns the id of the job that continues `job`, or nil.
    def self.successor(job) = (job["result"][CONTINUED_AS] if job["result"].is_a?(Hash))

    # Returns the marker for a dropped result. Internal to the package.
    def self.dropped(cause) = { DROPPED => cause[0, 200] }
    def self.dropped?(result) = result.is_a?(Hash) && result.size == 1 && result[DROPPED].is_a?(String)

    # Returns a job's stored result, or raises ResultDropped for the marker. Internal to the package.
    def self.read(id, result)
      return result unless dropped?(result)
      raise ResultDropped, "job #{id} has completed, but its result was dropped: #{result[DROPPED]}"
    end

    # Returns the results that a route of the HTTP API lists. Internal to the package.
    def self.fetch(transport, path, partial) = new(partial) { |cursor| transport.call("GET", path, query: { limit: PAGE, cursor: cursor }.compact) }

    # The block returns the page for a cursor. The first page has a nil cursor.
    def initialize(partial, &pages)
      @partial, @pages, @first = partial, pages, pages.call(nil)
      @counts, @gone = @first.values_at("batch", "gone")
    end

    def each(&block)
      return enum_for(:each) unless block
      page = @first
      while page # `loop` would swallow a StopIteration from the block
        # Check for missing jobs only on the first and last pages. On other pages, the count of
        # missing jobs includes jobs that an earlier page returned and that were removed afterward.
        check(page) if page.equal?(@first) || page["cursor"].nil?
        # In a batch, a job that continues as a new job is represented by that new job.
        page["jobs"].each { |job| block.call(outcome(job)) unless @counts && Results.successor(job) }
        page = page["cursor"] && @pages.call(page["cursor"])
      end
      self
    end

    private

    def check(page)
      @gone = page["gone"]
      return if @partial
      raise ResultsGone, "this job has no upstream results, or its batch was removed" if page["kind"] == "nothing"
      return if @gone.zero?
      raise ResultsGone, "missing jobs: #{@gone}. They were removed, are running again, or are in queues that you may not inspect or claim from; " \
                         "pass partial: true to get the others"
    end

    def outcome(job)
      error = job["errors"].last&.fetch("reason") if job["state"] != "completed"
      Outcome.new(job["id"], job["worker"], job["state"], Kathikon.payload(job, "result"), error)
    end
  end
end
