# frozen_string_literal: true

require "kathikon"
require "kathikon/worker/child"
require "minitest/autorun"
require "open3"
require "timeout"

# Tests that no process of a handler's session survives, even if it is forked while the session is
# being killed.
class KillSessionTest < Minitest::Test
  DEADLINE = 30 * Integer(ENV.fetch("KTH_TIME_FACTOR", "1"))
  # timeout(1) starts a process group of its own. Each forked shell keeps stdout open until stdin closes.
  FORKER = "timeout 600 sh -c 'exec 3<&0; for i in $(seq 500); do read line <&3 & echo; done; wait'; exit"

  def test_a_process_group_that_keeps_forking_is_killed_completely
    10.times do
      Open3.popen2("setsid", "sh", "-c", FORKER) do |_input, output, leader|
        output.readline
        Kathikon::Watchdog.kill_session(leader.pid)
        Timeout.timeout(DEADLINE, Minitest::Assertion, "a process still holds the pipe") { output.read }
        assert_predicate leader.value, :signaled?
      end
    end
  end

  # The part of an attempt that the worker's side of a child uses.
  Attempt = Struct.new(:pending_stop) do
    def stopping? = false
  end

  # A child that does not start its session before the deadline.
  class SlowChild < Kathikon::Child
    def serve(*)
      sleep DEADLINE
      exit!(0)
    end
  end

  # A child that closes its socket shortly before it exits, as after exec.
  class ClosingChild < Kathikon::Child
    def serve(pipe, *)
      pipe.recv(MESSAGE_MAX)
      pipe.close
      sleep 0.02
      exit!(3)
    end
  end

  def test_a_child_is_killed_before_it_has_started_its_session
    child = SlowChild.new(Attempt.new("cancelled")) { nil }
    assert_nil child.run
    assert_equal "SIGKILL", child.how
  end

  def test_a_child_that_closes_its_socket_before_it_exits_keeps_its_exit_status
    child = ClosingChild.new(Attempt.new(nil)) { nil }
    assert_nil child.run
    assert_equal "exit code 3", child.how
  end
end
