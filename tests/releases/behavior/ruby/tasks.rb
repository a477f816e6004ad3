# frozen_string_literal: true

require_relative "combination"

# Runs a combination in one of the worker's threads.
class InThread
  include Kathikon::Task
  task "thread"

  def perform(**arguments)
    combination = Combination.new(**arguments)
    combination.hook == "own transaction" ? Invoice.transaction { combination.run } : combination.run
  end
end

# Runs a combination with a time limit.
class Limited
  include Kathikon::Task
  task "limited thread", time_limit: 5

  def perform(**arguments) = Combination.new(**arguments).run
end

# Runs a combination in a child process.
class InProcess
  include Kathikon::Task
  task "process", process: true

  def perform(**arguments) = Combination.new(**arguments).run
end

# Runs a combination in a child process with a time limit.
class LimitedProcess
  include Kathikon::Task
  task "limited process", process: true, time_limit: 5

  def perform(**arguments) = Combination.new(**arguments).run
end
