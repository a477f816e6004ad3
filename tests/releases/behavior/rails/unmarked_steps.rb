# frozen_string_literal: true

# These jobs pin the rule that any change to a job repeats its unmarked steps. DefaultOptionJob would need a finer rule,
# but such a rule skips work in the other jobs, whose changes look equally harmless.

# Fills in a default before its work.
class DefaultOptionJob < RetryOnJob
  def perform(options)
    options["page"] ||= 1
    super
  end
end

# Advances its cursor before its work. The last page has no next cursor, so the last run changes nothing.
class LastPageJob < CursorJob
  def perform(_)
    current = page
    self.page += 1 if current < 3
    combination.do_work(current)
    run_again if current < 3
  end
end

# Consumes the option that names its preferred channel, so the next run uses the default channel.
class FallbackChannelJob < RetryOnJob
  before_enqueue { arguments << { "channel" => "-push" } if arguments.one? }

  def perform(_, options)
    channel = options.delete("channel")
    combination.do_work(channel || "-email")
    run_again if channel
  end
end

# Keeps its position in the database. Its only change is that the worker lacks the id of the request that enqueued it.
class DatabaseRequestIdJob < RetryOnJob
  def serialize = super.merge("request_id" => ("request-1" if executions.zero?))

  def perform(_)
    page = Invoice.where(name: combination.name).count + 1
    combination.do_work(page)
    Invoice.create!(name: combination.name)
    run_again if page < 2
  end
end
