# frozen_string_literal: true

require_relative "job"
require_relative "selection"

module Kathikon
  # A "queue" or "schedule" (`kind`) that Client#declare has "created", "changed" or "deleted" (`action`).
  Change = Struct.new(:action, :kind, :name)

  # The client's methods that declare, inspect and manage queues, schedules and sets of jobs. Records
  # are Hashes in the format of the HTTP API.
  module Management
    QUEUE_SETTINGS = {
      **%i[max_attempts backoff jitter_percent executing_max waiting_max rate dead_letter_queue dead_letter_after].to_h { |name| [name, name] },
      lease: :lease_ms, backoff_base: :backoff_base_ms, backoff_cap: :backoff_cap_ms,
      keep_completed: :completed_count, keep_cancelled: :cancelled_count, keep_discarded: :discarded_count,
      keep_completed_for: :completed_ms, keep_cancelled_for: :cancelled_ms, keep_discarded_for: :discarded_ms
    }.freeze
    private_constant :QUEUE_SETTINGS

    # Applies queue settings and schedules, and returns the Changes. Call this once per deployment.
    # Pauses are kept, and invalid input changes nothing. With `dry_run`, the changes are only returned.
    #
    #     client.declare("shop.", schedules: { report: { cron: "0 6 * * *", job: Report.job } }, queues: { mail: { rate: [100, 60] } })
    #
    # A schedule takes the options of Client#schedule, and its name gets the `prefix`. All other schedules
    # with that prefix are deleted. An omitted queue setting is unchanged, and nil restores the default.
    def declare(prefix = nil, schedules: nil, queues: {}, dry_run: false)
      body = { prefix: prefix, dry: dry_run, queues: queues.transform_values { |settings| queue_body(settings) },
               schedules: schedules&.transform_values { |schedule| schedule_body(**schedule) } }
      request("POST", "/v1/declare", body).fetch("changes", []).map { |one| Change.new(*one.values_at("action", "kind", "name")) }
    end

    # Returns the Selection of jobs that match all the given filters: `queue`, `task` (a name or a class),
    # `tag`, `group`, `batch` and `states`. Raises ArgumentError if a filter is nil or empty.
    def jobs(**filters)
      raise ArgumentError, "jobs takes no block; use jobs(...).each" if block_given?
      Selection.new(self, **filters)
    end

    # Returns the full record of the job that holds a unique key, or nil. `queue` and `task` limit the search.
    def find(unique:, **filters)
      Settings.check_options(filters, %i[queue task], "find")
      filters.each { |name, value| raise ArgumentError, "#{name}: expected a non-empty String, not #{value.inspect}" if value.to_s.empty? }
      task = filters[:task].then { |given| given.respond_to?(:task_name) ? given.task_name : given&.to_s }
      request("GET", "/v1/unique", query: { key: unique.to_s, queue: filters[:queue].to_s, worker: task }.compact)["job"]
    end

    # Returns a queue's "counts" by state, "paused" and settings. An unused queue has zero counts and no settings.
    def queue(name)
      request("GET", named_path(:queues, name))
    rescue NotFound
      { "name" => name.to_s, "counts" => Selection::STATES.to_h { |state| [state, 0] }, "paused" => false }
    end

    # Enumerates the records of all queues.
    def queues(&block) = Selection.rows(self, "/v1/queues", whole: true, &block)

    # Stops workers from claiming a queue's jobs. Operators see the `reason`.
    def pause_queue(name, reason: nil) = request("POST", named_path(:queues, name, :pause), { reason: reason })

    # Lets workers claim a queue's jobs again.
    def resume_queue(name) = request("POST", named_path(:queues, name, :resume))

    # Enumerates the records of all schedules.
    def schedules(&block) = Selection.rows(self, "/v1/schedules", &block)

    # Skips a schedule's runs until it is resumed. `name` includes the prefix.
    def pause_schedule(name) = request("POST", named_path(:schedules, name, :pause))

    # Resumes a paused schedule.
    def resume_schedule(name) = request("POST", named_path(:schedules, name, :resume))

    # Deletes a schedule. Deleting a schedule that does not exist is not an error.
    def delete_schedule(name) = delete_path(named_path(:schedules, name))

    # Returns each worker's "name", "host", "pid", "queues" and number of "jobs".
    def workers
      claims = Selection.rows(self, "/v1/sessions/queues").group_by { |row| row["session"] }
      Selection.rows(self, "/v1/sessions").map { |worker| worker.merge("queues" => claims.fetch(worker["id"], []).map { |row| row["queue"] }.sort) }
    end

    private

    def named_path(kind, name, *verb) = name.to_s.empty? ? raise(ArgumentError, "name: must not be empty") : path(kind, name, *verb)

    def schedule_body(**options)
      Settings.check_options(options, %i[cron job zone missed skip_overlap dry], "schedule")
      { **options, job: NewJob.template(options.fetch(:job), self) }
    end

    def queue_body(settings)
      Settings.check_options(settings, QUEUE_SETTINGS.keys, "queue")
      settings.each_with_object({}) do |(name, value), body|
        case [QUEUE_SETTINGS[name], value]
        in [:rate, nil | [Integer, _]] then body.update(rate_count: value&.first, rate_period_ms: value && Settings.milliseconds(value.last, name))
        in [:rate, _] then raise TypeError, "rate: expected [count, seconds], such as [100, 60], not #{value.inspect}"
        in [/_ms\z/ => key, _] then body[key] = value && Settings.milliseconds(value, name)
        in [key, nil | Integer | String | Symbol] then body[key] = value
        else raise TypeError, "#{name}: expected a count or a name, not #{value.inspect}"
        end
      end
    end
  end
end
