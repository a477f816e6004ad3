# frozen_string_literal: true

# A worker with the manual's transaction hook. Its job writes a row in each attempt, and fails once.
require "logger"
require "active_record"
require "kathikon/worker"

class Book
  include Kathikon::Task
  task "book", queue: "short"

  def perform
    ActiveRecord::Base.connection.execute("INSERT INTO bookings VALUES (#{Kathikon.current.attempt})")
    raise IOError, "interrupted" if Kathikon.current.attempt == 1
  end
end

ActiveRecord::Base.establish_connection(ENV.fetch("DATABASE_URL"))
Kathikon::Worker.new(**instance_eval("{ #{ENV.fetch("HOOK")} }", __FILE__, __LINE__)).run
