# frozen_string_literal: true

# Takes one step of a script in each execution: it raises the named exception, or returns what it knows about itself.
class ScriptJob < ApplicationJob
  class Busy < StandardError; end
  class Slow < StandardError; end
  class Moved < StandardError; end
  class Later < StandardError; end
  class Closed < StandardError; end
  class Garbled < Slow; end
  class Interrupted < StandardError; end

  self.kathikon_result = true
  queue_as :scripts
  retry_on Busy, wait: 0, attempts: 3
  retry_on(Slow, wait: 0, attempts: 2) { nil }
  retry_on Moved, wait: 0, priority: 5
  retry_on Later, wait: 1.hour
  discard_on Closed

  def kathikon_options = ({ group: "scripts", group_ordered: true, expires_in: 1.day } if arguments.last == { value: "ordered" })

  def perform(*steps, value: nil)
    step = steps[executions - 1]
    raise Kathikon::Retry.new("again", after: 0) if step == "Retry"
    raise Busy, "é" * 3000 if step == "Verbose"
    retry_job if step == "Interrupted"
    value << "\xF1" if step == "Garbled"
    raise self.class.const_get(step), "step #{step}" if step
    { "version" => 1, "job_id" => job_id, "executions" => executions, "priority" => priority, "class" => value.class.name, "value" => value,
      "locale" => I18n.locale }
  end
end
