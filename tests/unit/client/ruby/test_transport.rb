# frozen_string_literal: true

require "kathikon"
require "minitest/autorun"
require "socket"
require "tmpdir"
require_relative "replace"

# Tests which requests are retried, where and when, against fake nodes.
class TransportTest < Minitest::Test
  PROBLEM = "application/problem+json"
  FACTOR = Integer(ENV.fetch("KTH_TIME_FACTOR", 1))
  HANG = 60 * FACTOR # the timeout of calls that must get an answer
  SHORT = 0.5 * FACTOR # the timeout of calls that must run out of time, after one try at least

  # Starts a fake node and returns its address. Each request gets the next answer: a status, type and body, or :cut or :hang.
  # A client with an access token sends GET /v1 first.
  def node(*answers, host: "127.0.0.1")
    server = TCPServer.new(host, 0)
    (@servers ||= []) << server
    Thread.new { serve(server, answers) }.report_on_exception = false
    "http://#{server.local_address.inspect_sockaddr}"
  end

  def serve(server, answers)
    until answers.empty?
      (@open ||= []) << (socket = server.accept)
      while answers.any? && (head = socket.gets("\r\n\r\n"))
        @heads << head
        if head.start_with?("GET /v1 ")
          say(socket, 401, PROBLEM, "{}")
          @closes ? break : next
        end
        body = socket.read(head[/content-length: (\d+)/i, 1].to_i)
        @requests << "#{head.lines.first.split("?").first} #{body}".strip
        answer = answers.shift
        break sleep if answer == :hang
        break socket.write("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 99\r\n\r\n{}") if answer == :cut
        say(socket, *answer)
        break if @closes
      end
      socket.close
    end
  end

  def say(socket, status, type, text)
    kept = @closes ? "close" : "keep-alive"
    head = "HTTP/1.1 #{status} Reason\r\nContent-Type: #{type}\r\nContent-Length: #{text.bytesize}\r\nConnection: #{kept}\r\n\r\n"
    socket.write(head, text)
  end

  # A port that speaks TLS, and the bytes that came there.
  def tls_port
    server, seen, tls = TCPServer.new("127.0.0.1", 0), +"", OpenSSL::SSL::SSLContext.new
    (@servers ||= []) << server
    Thread.new do
      while (socket = server.accept)
        seen << socket.recv(1 << 16, Socket::MSG_PEEK)
        begin
          OpenSSL::SSL::SSLSocket.new(socket, tls).accept
        rescue OpenSSL::SSL::SSLError
          socket.close
        end
      end
    end.report_on_exception = false
    ["http://127.0.0.1:#{server.addr[1]}", seen]
  end

  def setup = (@requests, @heads = [], [])
  def teardown = @servers&.each(&:close)

  def good(id = "7") = [200, "application/json", JSON.generate(id: id, state: "available", outcome: "new")]
  def client(*nodes, timeout: HANG, **more) = Kathikon::Client.new(nodes.join(","), timeout: timeout, **more)

  def test_only_a_node_answers
    pages = [[200, "text/html", "<h1>Soon</h1>"], [404, "text/html", "no"], [502, "text/html", "no"], :cut]
    assert_equal "7", client(node(*pages, good)).enqueue("w", { a: 1 }, key: "k").id
    assert_equal 5, @requests.size
    assert_equal 1, @requests.uniq.size # the same id each time
  end

  def test_another_node_is_asked_and_stays
    busy = [503, PROBLEM, "{}"]
    there = client(node(busy, busy), node(good, good, good))
    3.times { there.enqueue("w") }
    assert_operator @requests.size, :<=, 4
  end

  def test_a_failover_in_another_thread_does_not_send_a_retry_back_to_the_failed_node
    there, tried = client("http://127.0.0.1:1", "http://127.0.0.1:2"), []
    there.transport.instance_variable_set(:@first, 0)
    respond = lambda do |node, *|
      tried << node.port
      next Kathikon::Response.new(200, good.last, 0) if node.port == 2
      Thread.new { there.enqueue("w") }.join if tried.size == 1
      raise Kathikon::Unanswered
    end
    Replace.during(there.transport.instance_variable_get(:@connections), :send_request, respond) { 2.times { there.enqueue("w") } }
    assert_equal [1, 1, 2, 2, 2], tried
  end

  def test_a_token_goes_to_no_port_that_speaks_tls
    port, seen = tls_port
    there = client(port, node(good), token: "kth_s3cret")
    there.instance_variable_get(:@transport).instance_variable_set(:@first, 0)
    assert_equal "7", there.enqueue("w").id
    assert_match(/^Authorization: Bearer kth_s3cret\r$/, @heads.last)
    connections, node = Kathikon::Connections.new({}), Kathikon::Node.new("127.0.0.1", port[/\d+\z/].to_i, false)
    error = assert_raises(Kathikon::Unreached) do
      connections.send_request(node, "POST", "/x", { "Authorization" => "Bearer kth_s3cret" }, "{}", HANG)
    end
    assert_match(/the access token was not sent; if it uses TLS, specify https:/, error.message)
    assert_match(%r{\AGET /v1 HTTP}, seen)
    refute_includes seen, "kth_"
  end

  def test_a_node_is_asked_once_whether_it_speaks_plain_http_until_a_connection_to_it_ends
    there = client(node(good, good, good, good), token: "kth_s3cret")
    greetings = -> { @heads.grep(%r{\AGET /v1 }) }
    2.times { there.enqueue("w") }
    assert_equal 1, greetings.call.size
    refute_match(/Authorization/, greetings.call.first)
    @open.each(&:shutdown) # it closes them
    2.times { there.enqueue("w") }
    assert_equal 2, greetings.call.size
  end

  def test_a_proxy_that_ends_each_connection_costs_a_question_each_time
    @closes = true
    there = client(node(good, good), token: "kth_s3cret")
    2.times { there.enqueue("w") }
    assert_equal [2, 4], [@requests.size, @heads.size]
  end

  def test_a_node_that_hangs_costs_its_part_of_the_time
    assert_equal "7", client(node(:hang), node(good), timeout: 3 * SHORT).enqueue("w").id
  end

  def test_silence_does_not_hide_what_an_earlier_try_heard
    there = client(node([503, PROBLEM, '{"detail":"there is no leader"}'], :hang), timeout: 2 * SHORT)
    assert_match(/last error: there is no leader/, assert_raises(Kathikon::Error) { there.enqueue("w") }.message)
  end

  def test_what_may_have_been_done_is_told_apart
    silent = TCPServer.new("127.0.0.1", 0)
    address = "http://127.0.0.1:#{silent.addr[1]}"
    job = Kathikon::NewJob.new("w")
    error = assert_raises(Kathikon::OutcomeUnknown) { client(address, timeout: SHORT).enqueue(job) }
    assert_same job, error.job
    assert_raises(Kathikon::Unavailable) { client(address, timeout: SHORT).get("1") }
    silent.close
    assert_raises(Kathikon::Unavailable) { client(address, timeout: SHORT).enqueue(job) }
  end

  def test_the_outcome_is_unknown_if_a_node_dies_after_reading_from_a_pooled_connection
    there = client(node(good, :cut), timeout: 4 * SHORT)
    there.enqueue("w")
    @servers.each(&:close)
    assert_raises(Kathikon::OutcomeUnknown) { there.enqueue("w") }
  end

  def test_refusals_are_errors_of_their_kind
    said = JSON.generate(type: "urn:kathikon:invalid", detail: "priority: too high", field: "priority")
    kinds = { 400 => Kathikon::Invalid, 401 => Kathikon::Refused, 404 => Kathikon::NotFound, 409 => Kathikon::Conflict, 507 => Kathikon::Full }
    there = client(node(*kinds.keys.map { |status| [status, PROBLEM, said] }))
    kinds.each_value do |kind|
      error = assert_raises(kind) { there.enqueue("w") }
      assert_equal ["priority: too high", "invalid", "priority"], [error.message, error.type, error.field]
    end
    assert_equal 5, @requests.size
  end

  def test_an_ipv6_address_is_in_brackets_in_the_host_header
    skip "this machine has no IPv6 loopback address" if Socket.ip_address_list.none?(&:ipv6_loopback?)
    client(url = node(good, host: "::1")).enqueue("w")
    assert_includes @heads.first, "Host: #{url.delete_prefix("http://")}\r\n"
  end

  def test_a_bulk_enqueue_reports_scoped_ids
    jobs = Array.new(2) { Kathikon::NewJob.new("w") }
    summary = JSON.generate(new: 2, exists: 0, errors: [], ids: [{ line: 2, id: "7" }])
    assert_equal({ jobs.last.id => "7" }, client(node([200, "application/json", summary])).enqueue_many(jobs).ids)
  end

  def test_a_node_that_rejects_traces_gets_jobs_without_them
    old = client(node([400, PROBLEM, JSON.generate(detail: "trace: unknown key")], good, good))
    Replace.during(Kathikon::Tracing, :context, "parent") { 2.times { old.enqueue("w") } }
    assert_equal [true, false, false], (@requests.map { |request| request.include?("parent") })
  end

  def test_a_full_cluster_spools_only_the_jobs_that_it_rejected
    jobs = Array.new(2) { Kathikon::NewJob.new("w") }
    summary = JSON.generate(new: 1, exists: 0, errors: [{ line: 2, status: 507 }])
    Dir.mktmpdir do |directory|
      made = client(node([207, "application/json", summary]), spool: directory).enqueue_many(jobs)
      assert_equal [1, 1, [jobs.last.id]], [made.new, made.spooled, Dir["#{directory}/*"].map { |file| JSON.parse(File.read(file))["id"] }]
    end
  end
end
