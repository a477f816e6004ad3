# frozen_string_literal: true

require "kathikon/testing"
require "minitest/autorun"
require "tmpdir"

# For tests that run `kathikon-ruby` as a process, in a temporary directory.
module WorkerProcess
  PACKAGE = File.expand_path("..", __dir__)
  DEADLINE = 30 * Integer(ENV.fetch("KTH_TIME_FACTOR", "1"))

  # Gives each test a node and a directory.
  def run
    Dir.mktmpdir do |directory|
      @directory = directory
      Kathikon::Testing.node { super }
    end
  end

  def teardown
    Process.kill(:KILL, -@worker.pid) if @worker
  rescue Errno::ESRCH
    nil # it has exited, and left no children
  end

  def client = @client ||= Kathikon::Client.new
  def log = File.read("#{@directory}/log")

  def start_worker(*arguments, env: {})
    @worker = Process.detach(spawn(env, RbConfig.ruby, "-I#{PACKAGE}/lib", "#{PACKAGE}/exe/kathikon-ruby", *arguments,
                                   chdir: @directory, err: "#{@directory}/log", pgroup: true))
  end

  def exit_status = @worker.join(DEADLINE)&.value&.exitstatus

  # Returns the result of a job, which has to complete.
  def result_of(id)
    job = client.wait_until_finished("/v1/jobs/#{id}", DEADLINE)
    assert_equal "completed", job["state"], "#{job}\n#{log}"
    job["result"]
  end
end
