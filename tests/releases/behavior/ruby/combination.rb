# frozen_string_literal: true

require "active_record"
require "kathikon"

ActiveRecord::Base.establish_connection(adapter: "sqlite3", database: "app.db", pool: 100)
class Invoice < ActiveRecord::Base; end

# What a task or an Active Job does for its arguments. database_driver/jobs.py describes the arguments and the effects.
Combination = Struct.new(:name, :hook, :work, :event, keyword_init: true) do
  # Records an effect, and returns whether it is the first of its kind.
  def note(effect)
    File.write("effects/#{name}", "#{effect}\n", mode: "a")
    File.read("effects/#{name}").split.count(effect) == 1
  end

  def waits? = event.end_with?("cancel", "lost lease", "outage", "shutdown", "time limit")

  def run
    is_first = note("run")
    do_work
    (waits? ? wait_for_stop : finish) if is_first
  end

  # Lets the event happen without calling `check`, for a job whose framework decides when to stop.
  def meet_event
    return finish unless waits?
    note("wait")
    6000.times { job.stopping? ? break : sleep(0.2) }
    note(job.stop_reason || "shutdown")
  end

  def do_work(page = nil)
    case work
    when "external step" then job.step("work", external: true) { act(page) }
    when "module step" then Kathikon.step("work") { act(page) }
    when /step/ then job.step("work") { act(page) }
    when "checkpoint" then job.load_checkpoint || job.save_checkpoint(act(page))
    else act(page)
    end
  rescue Kathikon::Invalid
    raise unless work == "handled large step"
  end

  private

  def job = Kathikon.current

  def act(page)
    case work
    when "nothing" then nil
    when /row/ then Invoice.create!(name: name).id.tap { note("insert#{page}") }
    when /large/ then ("x" * 40_000).tap { note("fetch") }
    else note("charge#{page}")
    end
  end

  def finish
    case event
    when "fail" then raise IOError, "the mail server is down"
    when "snooze" then raise Kathikon::Snooze.new(0.001)
    when "retry" then raise Kathikon::Retry.new(0.001)
    when "discard" then raise Kathikon::Discard, "invalid"
    when "large result" then "x" * 70_000
    end
  end

  def wait_for_stop
    note("wait")
    6000.times { job.check || sleep(0.2) }
  rescue Kathikon::Stopped
    note(job.stop_reason)
    job.step("undo") { note("refund") } if work.include?("step")
    raise unless event.include?("ignored")
  end
end
