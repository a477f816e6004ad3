# frozen_string_literal: true

require "delegate"
require "kathikon/worker/worker_logger"
require "stringio"
require_relative "worker_process"

# Tests where the messages of `kathikon-ruby` go.
class WorkerLoggerTest < Minitest::Test
  Broadcast = Struct.new(:broadcasts)

  def test_stderr_gets_each_line_once_whatever_logger_the_application_has_set
    own = Logger.new(copied = StringIO.new, level: :warn)
    _, stderr = capture_subprocess_io do
      same = Logger.new($stderr, level: :warn)
      [same, Logger.new($stderr.dup), SimpleDelegator.new(same), Logger.new(nil), Object.new, Broadcast.new([same, own])].each do |logger|
        Kathikon::WorkerLogger.new(logger).tap { |both| both.info("started") }.error { "failed" }
      end
    end
    assert_equal %w[started failed] * 6, stderr.scan(/\w+$/)
    assert_equal %w[failed], copied.string.scan(/\w+$/)
  end
end

# Tests the logger in a running `kathikon-ruby`.
class WorkerProcessLoggerTest < Minitest::Test
  include WorkerProcess

  def test_the_applications_logger_and_stderr_get_a_jobs_outcome
    File.write("#{@directory}/tasks.rb", <<~RUBY)
      require "kathikon"
      Kathikon.logger = Logger.new("application.log")
      class Idle
        include Kathikon::Task
        task "idle"
        def perform = nil
      end
    RUBY
    start_worker("tasks.rb")
    result_of(client.enqueue("idle").id)
    Process.kill(:TERM, @worker.pid)
    assert_equal 0, exit_status
    assert_equal [1, 1], ([log, File.read("#{@directory}/application.log")].map { |text| text.scan("(idle) done").size })
  end
end
