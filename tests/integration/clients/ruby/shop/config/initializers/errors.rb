# frozen_string_literal: true

# Stands for an error tracker: appends what Rails reports to a file. Rails 6.1 has no error reporter.
if Rails.respond_to?(:error)
  tracker = Object.new
  def tracker.report(error, **) = File.write(Rails.root.join("reported"), "#{error.message}\n", mode: "a")
  Rails.error.subscribe(tracker)
end
