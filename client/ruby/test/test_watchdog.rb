# frozen_string_literal: true

require "kathikon/watchdog/process"
require "kathikon/watchdog/supervisor"
require "minitest/autorun"
require "tmpdir"

# Tests what the watchdog process reports on a worker's behalf.
class WatchdogTest < Minitest::Test
  JOBS = [{ "id" => "1", "token" => "11" }, { "id" => "2", "token" => "22" }].freeze

  # A fake cluster that records its requests.
  class Cluster
    attr_reader :said

    def initialize = @said = []

    def call(method, path, body)
      @said << [method, path[%r{\w+\z}], *body&.dig(:jobs)&.map { |job| [job["id"], job[:reason]] }]
      { "jobs" => JOBS }
    end
  end

  def setup
    Kathikon::Transport.recorder = @cluster = Cluster.new
    @watchdog = Kathikon::WatchedSession.new(Process.ppid, { url: "http://127.0.0.1:1" }) { |message| @message = message }
  end

  def teardown = Kathikon::Transport.recorder = nil

  # The worker has said this, and has been held up since then for so long.
  def after(held_up, **words)
    worker = { session: "5", every: 20.0, ends: false, groups: [], limits: [], **words }
    @watchdog.update(worker.transform_keys(&:to_s))
    @watchdog.send(:receive_unread)
    @watchdog.instance_variable_set(:@awaiting_since, held_up && (Kathikon.now - held_up))
  end

  # Sends a heartbeat, and waits for the requests that follow it.
  def heartbeat = @watchdog.send(:heartbeat).then { @watchdog.instance_variable_get(:@helper)&.join }

  def test_it_hands_on_what_the_cluster_says
    after(nil)
    @watchdog.send(:heartbeat)
    assert_equal JOBS, @message[:jobs]
    assert_equal [%w[POST heartbeat]], @cluster.said
  end

  def test_it_passes_on_the_control_request_in_a_heartbeat
    Kathikon::Transport.recorder = ->(*) { { "jobs" => [], "wish" => "stop" } }
    after(nil)
    heartbeat
    assert_equal "stop", @message[:wish]
  end

  def test_it_uses_a_rotated_token_file_without_waiting_for_the_worker
    Dir.mktmpdir do |directory|
      after(nil, headers: { "Authorization" => "Bearer kth_old" }, token_file: "#{directory}/clé".b.dump)
      assert_equal({ "Authorization" => "Bearer kth_old" }, @watchdog.headers)
      File.write("#{directory}/clé", "kth_new")
      assert_equal({ "Authorization" => "Bearer kth_new" }, @watchdog.headers)
    end
  end

  def test_a_stalled_report_for_a_blocked_worker_delays_no_heartbeat
    routes, resume = [], Queue.new
    Kathikon::Transport.recorder = lambda do |_, path, *|
      resume.pop if path.end_with?("/fail")
      routes << File.basename(path)
      { "jobs" => JOBS }
    end
    after(1, limits: [["11", Kathikon.now - 2]])
    Thread.new { 3.times { @watchdog.send(:heartbeat) } }.join(60)
    resume.close
    @watchdog.instance_variable_get(:@helper).join
    assert_equal %w[heartbeat heartbeat heartbeat fail], routes
  end

  def test_it_starts_after_a_deploy_has_removed_the_gem
    script = <<~RUBY
      require "\#{ARGV[0]}/lib/kathikon/watchdog/supervisor"
      File.rename("\#{ARGV[0]}/lib", "\#{ARGV[0]}/removed")
      print Kathikon::Supervisor.new([Kathikon::Settings.new(url: "http://127.0.0.1:1")]).listen.keys
    RUBY
    Dir.mktmpdir do |directory|
      FileUtils.cp_r(File.expand_path("../lib", __dir__), directory)
      assert_equal '["pool", "ready"]', IO.popen([RbConfig.ruby, "-e", script, directory], &:read)
    end
  end

  def test_it_finds_relative_tls_files_after_the_application_has_changed_its_directory
    Dir.mktmpdir do |directory|
      FileUtils.touch("#{directory}/ca.crt")
      settings = Dir.chdir(directory) { Kathikon::Settings.new(url: "https://127.0.0.1:1", tls_ca: "ca.crt", environment: {}) }
      supervisor = Kathikon::Supervisor.new([settings])
      assert_equal %w[pool ready], supervisor.listen.keys
    ensure
      supervisor&.close
    end
  end

  def test_it_stays_with_the_workers_cluster
    after(nil, cluster: "aa")
    assert_equal "aa", @watchdog.instance_variable_get(:@transport).settings.cluster.id
  end

  def test_for_one_that_is_held_up_it_minds_time_limits
    after(6, limits: [["11", Kathikon.now - 2], ["22", Kathikon.now + 3600]])
    _, told = capture_io { heartbeat }
    assert_match(/blocked the worker for \d+ s/, told)
    assert_equal [%w[POST heartbeat], ["POST", "fail", ["1", "time limit"]]], @cluster.said
  end

  def test_a_rejected_crash_report_raises_no_exception
    after(nil)
    { 404 => /\A\z/, 403 => /\Akathikon: the watchdog cannot close .*\n\z/ }.each do |status, output|
      Kathikon::Transport.recorder = ->(*) { raise Kathikon.error_for(status, {}) }
      assert_output("", output) { @watchdog.send(:clean_up_after_worker) }
    end
  end

  def test_after_long_enough_none_of_its_jobs_moves
    after(601)
    capture_io { heartbeat }
    assert_equal ["POST", "fail", ["1", "the worker hangs"], ["2", "the worker hangs"]], @cluster.said.last
  end

  def test_for_a_dead_one_it_fails_the_jobs_unless_that_had_ended_by_itself
    after(nil)
    @watchdog.send(:clean_up_after_worker)
    reason = "the worker's process ended"
    assert_equal [%w[POST heartbeat], ["POST", "fail", ["1", reason], ["2", reason]], %w[DELETE 5]], @cluster.said
    @cluster.said.clear
    after(nil, ends: true)
    @watchdog.send(:clean_up_after_worker)
    assert_equal [%w[POST heartbeat], %w[DELETE 5]], @cluster.said
  end
end
