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
  JSON_HEAD = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"
  CUT = "#{JSON_HEAD}Content-Length: 99\r\n\r\n{}".freeze
  HANG = 60 * FACTOR # the timeout of calls that must get an answer
  PROBE_DELAY = Kathikon::TryTimer::PROBE_DELAY
  STAGGER = Kathikon::Dialer::STAGGER
  SHORT = 0.2 # the timeout of calls that must run out of time

  # Starts a fake node and returns its address. Each request gets the next answer, which is one of these:
  #
  # - A status, a content type, a body and optionally more header lines.
  # - A String of raw bytes, after which the node closes the connection.
  # - A Proc that returns an answer.
  # - :hang, after which the node does not respond to probes either.
  #
  # A client with an access token sends GET /v1 first.
  def node(*answers, host: "127.0.0.1")
    server = TCPServer.new(host, 0)
    (@servers ||= []) << server
    in_background { loop { server.accept.then { |socket| in_background { serve(socket, answers) } } } }
    "http://#{server.local_address.inspect_sockaddr}"
  end

  def in_background(&block) = Thread.new(&block).report_on_exception = false

  def serve(socket, answers)
    (@open ||= []) << socket
    while (head = socket.gets("\r\n\r\n"))
      sleep if answers.frozen?
      answer = answer_to(head, socket, answers)
      answers.freeze && sleep if answer == :hang
      break socket.write(answer) if answer.is_a?(String)
      say(socket, *answer)
      break if @closes
    end
    socket.close
  end

  def answer_to(head, socket, answers)
    return (@probes << head) && [200, "text/plain", "ok"] if head.start_with?("GET /healthz ")
    @heads << head
    return @page if @page
    return [401, PROBLEM, "{}"] if head.start_with?("GET /v1 ")
    body = socket.read(head[/content-length: (\d+)/i, 1].to_i)
    @requests << "#{head.lines.first.split("?").first} #{body}".strip
    answers.shift.then { |answer| answer.is_a?(Proc) ? answer.call(body) : answer }
  end

  def say(socket, status, type, text, more = "")
    kept = @closes ? "close" : "keep-alive"
    head = "HTTP/1.1 #{status} Reason\r\nContent-Type: #{type}\r\nContent-Length: #{text.bytesize}\r\nConnection: #{kept}\r\n#{more}\r\n"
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

  # On a busy machine, no node may seem silent or run out of time unless the test wants it.
  def run
    Replace.constant(Kathikon::Transport, :NODE_TIMEOUT, HANG) do
      Replace.constant(Kathikon::TryTimer, :PROBE_DELAY, HANG) { Replace.constant(Kathikon::Dialer, :STAGGER, HANG) { super() } }
    end
  end

  def setup = (@requests, @heads, @probes = [], [], Thread::Queue.new)
  def teardown = @servers&.each(&:close)

  def good(id = "7") = [200, "application/json", JSON.generate(id: id, state: "available", outcome: "new")]
  def cluster(client) = client.transport.settings.cluster

  # Returns an address that refuses connections. Its socket is bound, so that no other server can take the port.
  def closed_port
    (@servers ||= []) << (socket = Addrinfo.tcp("127.0.0.1", 0).bind)
    "http://#{socket.local_address.inspect_sockaddr}"
  end

  # Returns a client that tries the nodes in the given order.
  def client(*nodes, timeout: HANG, **more)
    Kathikon::Client.new(nodes.join(","), timeout: timeout, **more).tap do |made|
      cluster(made).first = cluster(made).endpoints.first
      cluster(made).nearest.define_singleton_method(:note_success) { nil } # a survey would use up the scripted responses
    end
  end

  # Stops the client's clock until the nodes have received `count` requests, so that no call times out before then.
  def with_clock_stopped_until(count, &block)
    clock, start = Kathikon.method(:now), Kathikon.now
    Replace.during(Kathikon, :now, -> { @requests.size < count && clock.call < start + HANG ? start : clock.call }, &block)
  end

  def test_only_a_node_answers
    pages = [[200, "text/html", "<h1>Soon</h1>"], [404, "text/html", "no"], [502, "text/html", "no"], CUT]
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
    there = nil
    overtaken = ->(_) { Thread.new { there.enqueue("w") }.join && CUT }
    there = client(node(overtaken, CUT), node(good, good, good))
    2.times { there.enqueue("w") }
    assert_equal 5, @requests.size
  end

  def test_the_next_node_is_tried_without_a_pause
    there, pauses = client(closed_port, node([503, PROBLEM, "{}"], [503, PROBLEM, "{}"]), node(CUT, good)), []
    Replace.during(there.transport, :sleep, ->(seconds) { pauses << seconds }) { there.enqueue("w") }
    assert_equal [false, false, true, false, false], pauses.map(&:positive?)
  end

  def test_a_call_that_ran_out_of_time_leaves_the_next_call_a_better_start
    there = client(node(:hang), node(good))
    assert_raises(Kathikon::Error) { there.transport.call("POST", "/v1/jobs", {}, timeout: 0) }
    assert_same cluster(there).endpoints.last, cluster(there).first
  end

  def test_each_node_gets_the_first_and_longest_try_of_a_call_during_an_outage
    there = client(closed_port, closed_port)
    assert_raises(Kathikon::Unavailable) { there.transport.call("GET", "/v1/x", timeout: 0.2) }
    assert_same cluster(there).endpoints.last, cluster(there).first
  end

  # Only probes can end a try while the block runs.
  def with_probes(&block) = Replace.constant(Kathikon::TryTimer, :PROBE_DELAY, PROBE_DELAY, &block)

  def test_a_slow_node_keeps_the_request
    there = client(node(->(_) { 3.times { @probes.pop } && sleep(0.3) && good }), node(good("8")))
    own = cluster(there).first
    probe = -> { Thread.new { own.send(:send_probe) }.join } # a busy test machine must not make the node seem silent
    assert_equal ["7", 1], [Replace.during(own, :probe, probe) { with_probes { there.enqueue("w").id } }, @requests.size]
  end

  def test_a_late_response_to_an_earlier_probe_does_not_move_a_request
    endpoints, now = cluster(client(node, node)).endpoints, 0.0
    endpoints.each { |endpoint| endpoint.define_singleton_method(:probe) { nil } }
    Replace.during(Kathikon, :now, -> { now }) do
      endpoints.last.define_singleton_method(:passes?) { |_| now = 5.0 }
      endpoints.last.send(:send_probe) # sent at 0 s, and answered at 5 s
      now, timer = 0.0, with_probes { Kathikon::TryTimer.new(HANG, endpoints.first, endpoints) }
      with_probes { timer.wait { (now += 1) > 10 } }
      assert_nil timer.alternative
    end
  end

  def test_a_blocked_client_does_not_blame_a_node_that_responds_to_probes
    endpoint = Struct.new(:name, :heard_at, :passed_probe_at) { def probe = self.heard_at = self.passed_probe_at = Kathikon.now + 0.01 }
    endpoints, now = %w[slow other].map { |name| endpoint.new(name, 0.0, 0.0) }, 0.0
    Replace.during(Kathikon, :now, -> { now }) do
      with_probes do
        timer = Kathikon::TryTimer.new(HANG, endpoints.first, endpoints)
        timer.wait { (now += 1) > 10 } # each check comes a second late
        assert_nil timer.alternative
      end
    end
  end

  def test_a_hanging_lookup_is_shared_and_blocks_no_other_node
    there, lookups = client("http://hangs.invalid:1", node(good, good)), []
    Replace.during(Addrinfo, :getaddrinfo, ->(*) { (lookups << Thread.current) && sleep }) do
      2.times do
        cluster(there).first = cluster(there).endpoints.first
        assert_equal "7", with_probes { there.enqueue("w").id }
      end
    end
    assert_equal 1, lookups.each(&:kill).size
  end

  # Resolves every host name to the addresses of the given nodes while the block runs.
  def with_addresses(*urls, &block)
    addresses = urls.map { |url| Addrinfo.tcp(URI(url).hostname, URI(url).port) }
    Replace.during(Addrinfo, :getaddrinfo, ->(*) { addresses }, &block)
  end

  # Returns an address that ignores connection attempts, because its backlog is full.
  def black_hole
    server = TCPServer.new("127.0.0.1", 0).tap { |made| made.listen(0) }
    (@servers ||= []).push(server, TCPSocket.new("127.0.0.1", server.addr[1]))
    "http://127.0.0.1:#{server.addr[1]}"
  end

  def test_a_silent_address_does_not_block_the_other_addresses_of_its_name
    there = client("http://nodes.invalid:1")
    with_addresses(black_hole, closed_port, node(good)) do
      assert_equal "7", Replace.constant(Kathikon::Dialer, :STAGGER, STAGGER) { there.enqueue("w").id }
    end
  end

  def test_short_calls_get_past_the_silent_addresses_of_a_name
    there = client("http://nodes.invalid:1", timeout: 0.5 * FACTOR)
    with_addresses(black_hole, node(*[good] * 500, host: "127.0.0.2")) do
      reached = Array.new(20).any? do
        there.enqueue("w")
      rescue Kathikon::Unavailable, Kathikon::OutcomeUnknown
        false
      end
      assert reached
    end
  end

  def test_a_retry_uses_the_next_address_of_a_name
    there = client("http://nodes.invalid:1")
    assert_equal "8", with_addresses(node(CUT, good), node(good("8"), host: "127.0.0.2")) { there.enqueue("w").id }
  end

  def test_a_name_with_one_address_of_each_family_is_a_single_node
    there = client("http://nodes.invalid:1")
    url = node(*[good] * 50)
    with_addresses(url, url, url.sub("127.0.0.1", "[::1]")) { there.enqueue("w") }
    refute_predicate cluster(there).first, :several_addresses?
  end

  def test_a_failed_connection_closes_the_idle_connections_to_its_node
    there = nil
    overlapping = ->(_) { there.enqueue("w") && good } # leaves two connections in the pool
    there = client(node(overlapping, good, CUT, good))
    2.times { there.enqueue("w") }
    assert_equal 3, @open.size
  end

  def test_a_client_without_a_cluster_id_does_not_use_the_last_known_address
    there, @closes = client("http://nodes.invalid:1"), true
    with_addresses(node([400, PROBLEM, "{}"], good)) { assert_raises(Kathikon::Error) { there.enqueue("w") } }
    Replace.during(Addrinfo, :getaddrinfo, ->(*) { raise SocketError, "the lookup failed" }) do
      assert_raises(Kathikon::Unavailable) { there.transport.call("POST", "/v1/x", {}, timeout: SHORT) }
    end
    assert_equal 1, @requests.size
  end

  def test_responses_of_proxies_are_read_in_every_framing
    chunked = "HTTP/1.1 100 Continue\r\n\r\n#{JSON_HEAD}Transfer-Encoding: chunked\r\nConnection: close\r\n\r\n" \
              "3;x\r\n{\"i\r\n8\r\nd\":\"é\"}\r\n0\r\nTrailer: 1\r\n\r\n"
    broken = ["SSH-2.0\r\n\r\n", "#{JSON_HEAD}Content-Length: -1\r\n\r\n", "#{JSON_HEAD}Transfer-Encoding: chunked\r\n\r\nzz\r\n"]
    there = client(node(chunked, *broken, %(#{JSON_HEAD}\r\n{"id":"8"})))
    assert_equal %w[é 8], Array.new(2) { there.enqueue("w", { text: "é" * 100_000 }).id }
  end

  def test_a_path_cannot_add_headers
    assert_equal "path", assert_raises(Kathikon::Invalid) { client(node(good)).request("GET", "/v1\r\nX: y") }.field
  end

  def test_a_token_goes_to_no_port_that_speaks_tls
    port, seen = tls_port
    there = client(port, node(good), token: "kth_s3cret")
    assert_equal "7", there.enqueue("w").id
    assert_match(/^Authorization: Bearer kth_s3cret\r$/, @heads.last)
    error = assert_raises(Kathikon::Unreached) do
      cluster(there).endpoints.first.send_request("POST", "/x", { "Authorization" => "Bearer kth_s3cret" }, "{}", Kathikon::TryTimer.new(HANG))
    end
    assert_match(/the access token was not sent; if it uses TLS, specify https:/, error.message)
    assert_match(%r{\AGET /v1 HTTP}, seen)
    refute_includes seen, "kth_"
  end

  def test_a_token_goes_to_no_other_web_server
    @page = [200, "text/html", "<h1>Soon</h1>"]
    there = client(node, token: "kth_s3cret")
    endpoint, headers = cluster(there).first, { "Authorization" => "Bearer kth_s3cret" }
    2.times { assert_raises(Kathikon::Unreached) { endpoint.send_request("GET", "/x", headers, nil, Kathikon::TryTimer.new(HANG)) } }
    refute_match(/kth_/, @heads.join)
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
    there = client(node(:hang), node(*[good] * 50))
    assert_equal 3.0, there.transport.send(:try_timeout, 6.0, 0, true)
    assert_equal "7", Replace.constant(Kathikon::Transport, :NODE_TIMEOUT, 0.2) { there.enqueue("w").id }
  end

  def test_silence_does_not_hide_what_an_earlier_try_heard
    there = client(node([503, PROBLEM, '{"detail":"there is no leader"}'], :hang), timeout: SHORT)
    error = with_clock_stopped_until(2) { assert_raises(Kathikon::Error) { there.enqueue("w") } }
    assert_match(/last error: there is no leader/, error.message)
  end

  def test_what_may_have_been_done_is_told_apart
    address, job = node(:hang), Kathikon::NewJob.new("w")
    error = with_clock_stopped_until(1) { assert_raises(Kathikon::OutcomeUnknown) { client(address, timeout: SHORT).enqueue(job) } }
    assert_same job, error.job
    assert_raises(Kathikon::Unavailable) { client(address, timeout: 0.1).get("1") }
    assert_raises(Kathikon::Unavailable) { client(closed_port, timeout: 0.1).enqueue(job) }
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

  def test_only_a_404_with_our_problem_type_comes_from_a_node
    foreign, own = ["about:blank", "urn:kathikon:not_found"].map { |type| [404, PROBLEM, JSON.generate(type: type, detail: "no job has that id")] }
    assert_equal "not_found", assert_raises(Kathikon::NotFound) { client(node(foreign, own)).get("1") }.type
    assert_equal 2, @requests.size
  end

  def test_an_ipv6_address_is_in_brackets_in_the_host_header
    if Socket.ip_address_list.none?(&:ipv6_loopback?)
      puts "\nSKIPPED: this machine has no IPv6 loopback address"
      skip
    end
    client(url = node(good, host: "::1")).enqueue("w")
    assert_includes @heads.first, "Host: #{url.delete_prefix("http://")}\r\n"
  end

  def test_a_bulk_enqueue_reports_scoped_ids
    jobs = Array.new(2) { Kathikon::NewJob.new("w") }
    summary = JSON.generate(new: 2, exists: 0, errors: [], ids: [{ line: 2, id: "7" }])
    assert_equal({ jobs.last.id => "7" }, client(node([200, "application/json", summary])).enqueue_many(jobs).ids)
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
