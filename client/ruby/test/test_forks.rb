# frozen_string_literal: true

require_relative "worker_process"

# A signal to a handler's child process reaches that child, and not the worker. The child never reports on the job.
class ForkTest < Minitest::Test
  include WorkerProcess

  def test_a_fork_does_not_run_the_rest_of_around
    File.write("#{@directory}/tasks.rb", <<~RUBY)
      require "#{__dir__}/forking_tasks"
      require "kathikon/worker"
      around = lambda do |_, &work|
        work.call
      ensure
        File.write("ends", "\#{Process.pid}\\n", mode: "a")
      end
      Kathikon::Worker.new(around: around).run
    RUBY
    start_worker("#{@directory}/tasks.rb")
    %w[exit raise return].each { |how| result_of(client.enqueue("leave.thread", { how: how }, queue: "forks", max_attempts: 1).id) }
    assert_equal [@worker.pid] * 3, File.readlines("#{@directory}/ends").map(&:to_i)
  end

  def test_a_stopped_process_runs_its_ensure_blocks_and_is_killed_if_they_hang
    start_worker("#{__dir__}/forking_tasks.rb")
    [false, true].each do |hangs|
      job, limit = client.enqueue("cleanup", { hangs: hangs }, queue: "forks", lease: DEADLINE / 10), Kathikon.now + DEADLINE
      sleep(0.01) until File.exist?("#{@directory}/began") || Kathikon.now > limit
      job.cancel
      assert_equal "cancelled", client.wait_until_finished("/v1/jobs/#{job.id}", DEADLINE)["state"]
      assert_equal "Kathikon::Stopped cancelled", File.read("#{@directory}/cleaned")
      File.delete("#{@directory}/began", "#{@directory}/cleaned")
    end
  end

  %w[thread process].each do |task|
    define_method("test_a_signal_kills_the_child_of_a_handler_in_a_#{task}") do
      start_worker("#{__dir__}/forking_tasks.rb")
      %w[block plain spawn].product(%w[TERM INT HUP]) do |how, signal|
        job = client.enqueue(task, { how: how, signal: signal }, queue: "forks", max_attempts: 1)
        assert_equal signal, result_of(job.id), how
      end
      Process.kill(:TERM, @worker.pid)
      assert_equal 0, exit_status
    end

    define_method("test_a_fork_that_leaves_a_handler_in_a_#{task}_exits_like_a_program") do
      start_worker("#{__dir__}/forking_tasks.rb")
      { "exit" => 3, "raise" => 1, "return" => 0 }.each do |how, status|
        job = client.enqueue("leave.#{task}", { how: how }, queue: "forks", max_attempts: 1)
        assert_equal [status, "buffered"], result_of(job.id), how
      end
    end
  end
end
