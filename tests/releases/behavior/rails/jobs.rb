# frozen_string_literal: true

require "active_job"
require "kathikon"
require "kathikon/active_job"
require_relative "../ruby/combination"

ActiveJob::Base.queue_adapter = :kathikon
ActiveJob::Base.logger = Logger.new(nil)

# Leaves its exceptions to the cluster.
class PlainJob < ActiveJob::Base
  def perform(_) = combination.run
  def combination = Combination.new(**arguments.first.except("page"))
  def run_again = combination.event == "retry_on" ? raise(IOError) : retry_job.then { nil }
  def kathikon_options = { "time limit" => { time_limit: 5, max_attempts: 1 }, "lost lease" => { max_attempts: 1 } }.fetch(combination.event, {})
end

class RetryOnJob < PlainJob
  retry_on IOError, wait: 0
end

class DiscardOnJob < PlainJob
  discard_on IOError
end

class RescueFromJob < PlainJob
  rescue_from(IOError) { retry_job }
end

# Fails in every run, and asks Rails for more attempts than the cluster allows.
class HopelessJob < PlainJob
  retry_on(IOError, wait: 0, attempts: 4) { |job, _| job.combination.note("give-up") }

  def perform(_)
    super
    raise IOError
  end
end

# Enqueues itself once without any change.
class PollingJob < PlainJob
  def perform(_)
    combination.do_work
    retry_job if executions == 1
    nil
  end
end

# Handles one of three pages in each run, and keeps the page number in its serialized state.
class CursorJob < PlainJob
  retry_on IOError, wait: 0
  attr_writer :page

  def page = @page || 1
  def serialize = super.merge("page" => page)
  def deserialize(data) = super.tap { @page = data["page"] }

  def perform(_)
    raise "a temporary failure" if combination.event == "fail on each page" && combination.note("try#{page}")
    combination.do_work(page)
    return if (self.page += 1) > 3
    run_again
  end
end

# Keeps the page number in its arguments instead.
class ArgumentsJob < CursorJob
  def page = arguments.first.fetch("page", 1)
  def serialize = super.except("page")

  def page=(number)
    arguments.first["page"] = number
  end
end

# Its exception handler changes the arguments, to skip a page that always fails.
class FallbackJob < ArgumentsJob
  rescue_from(IOError) do
    self.page += 1
    retry_job
  end

  def perform(_)
    combination.note("try#{page}")
    raise IOError if page == 1
    combination.do_work(page)
  end
end

# Records its database connection.
class QueryJob < PlainJob
  def perform(_) = combination.note(Invoice.connection.object_id.to_s)
end

require_relative "iteration"
require_relative "unmarked_steps"
