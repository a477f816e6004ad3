# frozen_string_literal: true

require "minitest/autorun"
require "open3"
require "tmpdir"

# Tests that a process's first enqueue cannot leave a library half loaded. Each test needs a new process.
class LoadingTest < Minitest::Test
  # Starts the first enqueue of the default client, and holds it in the middle of loading OpenSSL until
  # the main thread sets `released` and waits. The server closes each connection, so jobs are spooled.
  HELD = <<~'RUBY'
    server, held, released = TCPServer.new("127.0.0.1", 0), Queue.new, false
    Thread.new { loop { server.accept.close } }
    ENV.update("KATHIKON_URL" => "https://127.0.0.1:#{server.addr[1]}", "KATHIKON_SPOOL" => Dir.pwd, "KATHIKON_TIMEOUT" => "100ms")
    TracePoint.new(:class) do |point|
      next unless point.path.end_with?("/openssl/bn.rb")
      held << true
      sleep(0.01) until released && Thread.main.stop?
    end.enable
    first = Thread.new do
      Kathikon.client.enqueue("t")
    rescue Interrupt
      nil
    ensure
      held << false
    end
    held.pop or abort "the enqueue did not load OpenSSL"
    sleep(0.01) until first.stop?
  RUBY
  AGAIN = "puts Kathikon.client.enqueue('t').outcome, defined?(OpenSSL::SSL::SSLContext::DEFAULT_PARAMS)"

  # Runs a program in an empty directory, and returns its output.
  def output_of(*lines)
    Dir.mktmpdir { |directory| Open3.capture2e(RbConfig.ruby, "-w", "-rkathikon", "-e", lines.join("\n"), chdir: directory).first }
  end

  def test_an_interrupted_first_enqueue_does_not_break_the_next
    assert_equal "spooled\nconstant\n", output_of(HELD, "first.raise(Interrupt)", "first.join", "released = true", AGAIN)
  end

  def test_a_fork_during_the_first_enqueue_can_enqueue
    assert_equal "spooled\nconstant\n", output_of(HELD, "released = true", "Process.wait(fork { #{AGAIN} })", "first.join")
  end

  def test_a_program_can_hook_fork_with_an_alias_after_the_first_enqueue
    assert_equal "hooked\n", output_of(HELD, "released = true", "first.join", <<~'RUBY')
      class << Process
        alias original_fork _fork
        def _fork = original_fork.tap { |pid| puts "hooked" if pid.zero? }
      end
      Process.wait(fork { nil })
    RUBY
  end

  # A program may set SSL_CERT_FILE until its first request, and OpenSSL reads that variable when it loads.
  def test_a_new_tls_client_does_not_load_openssl
    assert_equal "[]\n", output_of('Kathikon::Client.new("https://127.0.0.1:1")', 'p $LOADED_FEATURES.grep(%r{/openssl\.rb\z})')
  end

  def test_plain_http_loads_nothing_during_an_enqueue_and_never_loads_openssl
    assert_equal "spooled\n[]\n[]\n", output_of(<<~'RUBY')
      server, before = TCPServer.new("127.0.0.1", 0), $LOADED_FEATURES.dup
      client = Kathikon::Client.new("http://localhost:#{server.addr[1]}", timeout: 0.1, spool: Dir.pwd)
      puts client.enqueue("t", { name: "\u00e9" }, key: "k", meta: 1.5, at: Time.now).outcome
      p $LOADED_FEATURES - before, $LOADED_FEATURES.grep(%r{/openssl\.rb\z})
    RUBY
  end
end
