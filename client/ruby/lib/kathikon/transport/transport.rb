# frozen_string_literal: true

require_relative "../base/settings"
require_relative "routing"

module Kathikon
  JSON_DEPTH_MAX = 100 # the nesting limit of Ruby's JSON generator

  # Returns compact JSON. Raises TypeError for a value that JSON cannot represent, instead of
  # silently converting it to a string.
  def self.to_json(value)
    strict_json(value)
  rescue TypeError => e
    job = value.fetch(:job, value) if value.is_a?(Hash)
    raise unless job.is_a?(Hash) && job.key?("worker")
    raise e.exception("#{e.message}#{culprit(job)}"), cause: e.cause
  end

  # Returns the end of an error message, which names the job's first argument or option that is not JSON.
  def self.culprit(job)
    { "argument" => job["args"].is_a?(Hash) ? job["args"] : {}, "option" => job }.each do |kind, values|
      values.each do |name, value|
        strict_json({ name => value })
      rescue TypeError
        return ", in the #{kind} #{name.to_s[0, 200].inspect} of task #{job["worker"]}"
      end
    end
    nil
  end

  def self.strict_json(value)
    JSON.generate(check_json(value))
  rescue JSON::JSONError => e
    raise TypeError, "not JSON serializable: #{e.message}"
  end

  def self.check_json(value, depth = 0)
    raise TypeError, "not JSON serializable: the value is circular or more than #{JSON_DEPTH_MAX} levels deep" if depth > JSON_DEPTH_MAX
    case value
    when String, Integer then value
    when Hash
      value.each do |key, item|
        raise TypeError, "not JSON serializable: a key of class #{key.class} is not a string" unless key.is_a?(String) || key.is_a?(Symbol)
        check_json(item, depth + 1)
      end
    when Array then value.each { |item| check_json(item, depth + 1) }
    when nil, true, false, Symbol, Float then value
    else raise TypeError, "not JSON serializable: an instance of #{value.class}"
    end
  end
  private_class_method :check_json, :culprit, :strict_json

  # Retries and failover: sends a request to one node after another until a node responds. Every
  # request is idempotent. The cluster recognizes a repeated creation by its id, a repeated claim by
  # its sequence number, and a repeated outcome by its lease token. All durations are in seconds.
  class Transport
    # The timeout sent to the node is this much shorter than the client's timeout, so that the node
    # has time to report that the request had no effect.
    RESPONSE_MARGIN = 0.5
    # How long to wait for a node that is alive but does not respond, before trying another node. The
    # time doubles whenever all nodes have been tried.
    NODE_TIMEOUT = 4.0
    NAME_TIME_MIN = 1.5 # with less time left, one try gets all of it, because it may have to dial several addresses of a name
    UPLOAD_BYTES = 1 << 15 # a larger request is an upload, which gets all of the remaining time
    NAME_UPLOAD_SHARE = 0.8 # probes cannot detect a silent address of a name, so an upload leaves time for another address
    TIMEOUT_MAX = 600.0 # the longest timeout that a node accepts
    PAUSE, PAUSE_MAX = 0.05, 1.0 # delay after all nodes have failed; doubles up to the maximum
    UPLOAD_ADVICE = "; the request is large, so the link may be too slow: raise the timeout (KATHIKON_TIMEOUT)"
    LOGIN_ADVICE = "; the access token may be missing or wrong" # a node delays its response to a failed login
    RETRIED = [503, 504].freeze # the statuses that another node may not return

    class << self
      # Test hooks. `recorder` handles all requests instead of a cluster. `override` holds the
      # settings for the tasks' clients and those without an explicit URL. If `isolated` is true, such
      # clients need one of the two. `test_nodes` lists the nodes of all running test clusters.
      attr_accessor :recorder, :override, :isolated, :test_nodes
    end

    def initialize(settings, secret = settings.secret)
      @settings, @secret, @for_test = Cluster.attach(settings), secret, Transport.test_nodes&.intersect?(settings.nodes)
    end

    def settings = (Transport.override if follows_tests?) || @settings
    def mark_named_by_task = @settings.cluster.named_by_task = true
    def overridden? = !settings.equal?(@settings)
    def close = @settings.cluster.close

    # Sends a request and returns the parsed response. `body` is a JSON-compatible value, a String
    # of NDJSON, or a Proc that returns the text for each try. `wait` is how long the node may hold a
    # long poll, and `timeout` is the time allowed in addition to `wait`.
    def call(method, path, body = nil, query: {}, headers: {}, timeout: settings.timeout, wait: 0.0)
      return Transport.recorder.call(method, path, body, *headers["Idempotency-Key"]) if Transport.recorder
      check_isolation(method, path)
      cluster, failed, maybe_done, last_error, foreign, began = settings.cluster, 0, false, nil, {}, Kathikon.now
      first, wait_until = cluster.first, began + wait # other threads change `first` during this call
      endpoint = cluster.leader.start(first, began)
      direct, moved, changed_token = !endpoint.equal?(first), false, false
      while true # unlike `loop`, this needs no block, from which a return is slow
        began, retry_after, held = Kathikon.now, 0, [wait_until - Kathikon.now, 0.0].max
        content = content_of(body, held)
        try_timeout, timer = plan_try(endpoint, content, wait_until + timeout - began - held, held, failed, moved)
        foreign.delete(endpoint)
        begin
          target, all_headers = encode(method, path, content, query, headers, held, try_timeout)
          response = endpoint.send_request(method, target, all_headers, content, timer)
          cluster.first = endpoint if response.status < 300 && failed.positive?
          return accept(response, cluster, endpoint, direct, maybe_done) if response.status < 300
          error, retry_after = error_for(response), response.retry_after
          foreign[endpoint] = endpoint.rejected_by(response) if error.type == "cluster"
          if response.status == 401 && !changed_token && token_replaced?(all_headers)
            changed_token = true
          else
            raise error unless RETRIED.include?(response.status) || foreign.key?(endpoint)
          end
          maybe_done ||= response.status == 504
          endpoint.leave_address if RETRIED.include?(response.status)
        rescue Unreached, Unanswered => e
          silent = e.is_a?(Unanswered) && !cluster.id && Kathikon.now - began >= held + try_timeout
          error = "#{endpoint.node}: #{e.message}#{LOGIN_ADVICE if silent}"
          maybe_done ||= e.is_a?(Unanswered)
        end
        last_error = error if last_error.nil? || Kathikon.now - began < held + try_timeout # an earlier error is more useful than a timeout
        endpoint, moved = cluster.note_failure(endpoint, direct, timer.alternative), moved || timer.alternative
        failed += 1 unless direct
        pause = (cluster.follow(foreign) && foreign.clear) || timer.alternative || direct ? 0 : pause(failed, retry_after)
        direct = false
        next sleep(pause) if Kathikon.now + pause < wait_until + timeout
        cluster.first = cluster.after(first) if failed >= cluster.endpoints.size # the later nodes got little time in this call
        last_error = "#{last_error}#{UPLOAD_ADVICE}" if maybe_done && upload?(content)
        raise (maybe_done && method != "GET" ? OutcomeUnknown : Unavailable), "request timed out; last error: #{last_error}#{test_advice}"
      end
    end

    # Sends JSON texts to a bulk route, and returns the response's row for each. A row that has a
    # "status" is an error. The block returns the texts for each try.
    def call_bulk(path, timeout:) = call("POST", path, -> { %({"jobs":[#{yield.join(",")}]}) }, timeout: timeout).fetch("jobs")

    private

    # Returns the content of a successful response, and remembers where it came from. A node that
    # cannot reach a leader says so in the rows of a bulk response. The outcome of such a row is
    # unknown if an earlier try may have taken effect.
    def accept(response, cluster, endpoint, direct, maybe_done)
      cluster.id, content = response.cluster_id || cluster.id, response.content
      unanswered = content.fetch("jobs", []).select { |row| RETRIED.include?(row["status"]) } if response.status == 207
      if unanswered&.any?
        unanswered.each { |row| row["status"] = 504 } if maybe_done
        endpoint.leave_address
        cluster.note_failure(endpoint, direct)
      else
        cluster.note_success(endpoint, response.invites)
      end
      content
    end

    # Returns whether the token file now holds another valid token than the one in these headers.
    def token_replaced?(headers)
      !overridden? && !(@secret.headers <= headers)
    rescue Invalid
      false
    end

    # A task's client keeps the URL of a test node, so that a test can use several clusters.
    def follows_tests? = !@settings.named || (@settings.cluster.named_by_task && !Transport.test_nodes&.intersect?(@settings.nodes))

    def test_advice
      return if !@for_test || overridden? || Transport.test_nodes&.intersect?(@settings.nodes)
      "; this client was created for a test node that has ended, so use Kathikon::Testing.node again"
    end

    def check_isolation(method, path)
      return unless Transport.isolated && follows_tests? && !Transport.override
      raise Invalid, "a test sent #{method} #{path} to the configured cluster; use Kathikon::Testing.recorded or Kathikon::Testing.node"
    end

    # Returns the node's timeout for one try, and the try's timer. An upload can delay the probes of
    # its own node, so probes move it only once.
    def plan_try(endpoint, content, left, held, failed, moved)
      endpoints, left = settings.cluster.endpoints, [left, 0.001].max
      by_name = endpoints.one? && left > NAME_TIME_MIN && endpoint.several_addresses?
      seconds = try_timeout(left, failed, by_name || !endpoints.one?)
      return [seconds, TryTimer.new(held + seconds, endpoint, endpoints, long_poll: held.positive?)] unless upload?(content)
      endpoint.prepare_upload
      [seconds, TryTimer.new([by_name ? left * NAME_UPLOAD_SHARE : left, TIMEOUT_MAX].min, endpoint, (endpoints unless moved))]
    end

    # Returns the timeout for one try. A node may hang, so this leaves time for any other node.
    def try_timeout(left, failed, has_alternative)
      return [left, TIMEOUT_MAX].min unless has_alternative
      [left / 2, NODE_TIMEOUT * (1 << [failed / settings.cluster.endpoints.size, 30].min), TIMEOUT_MAX].min
    end

    def upload?(content) = content && content.bytesize > UPLOAD_BYTES

    # Returns the text of one try's body, or nil. `held` is the remaining long-poll time.
    def content_of(body, held)
      body = body.call if body.is_a?(Proc)
      return body if body.nil? || body.is_a?(String)
      Kathikon.to_json(held.positive? ? { **body, wait_ms: (held * 1000).round } : body)
    end

    # Returns the delay before the next try, which is zero until every node has been tried.
    def pause(failed, retry_after)
      rounds, rest = failed.divmod(settings.cluster.endpoints.size)
      return 0 unless rest.zero?
      [[PAUSE * (2**[rounds - 1, 10].min), PAUSE_MAX].min * (0.5 + (rand / 2)), [retry_after, PAUSE_MAX].min].max
    end

    # Returns the target and the headers for one try. Without a body, the query has the long-poll time.
    def encode(method, path, body, query, headers, held, try_timeout)
      if "#{method}#{path}".count("\x00-\x20\x7f").positive? # faster than a regular expression
        raise Invalid.new("#{method} #{path.inspect} contains a space or a control character; percent-encode the path", field: "path")
      end
      query = { **query, wait_ms: (held * 1000).round } if held.positive? && !body
      headers = body ? { "Content-Type" => "application/json", **headers } : headers.dup
      headers.update(@secret.headers) unless overridden?
      id = settings.cluster.id and headers["Kathikon-Cluster"] = id
      headers["Kathikon-Timeout-Start"] = "body" if upload?(body)
      timeout_ms = ([try_timeout - RESPONSE_MARGIN, try_timeout / 2].max * 1000).round
      query = query.empty? ? "timeout_ms=#{timeout_ms}" : URI.encode_www_form({ **query, timeout_ms: timeout_ms })
      ["#{path}?#{query}", headers]
    end

    def error_for(response)
      Kathikon.error_for(response.status, response.content.to_h)
    rescue JSON::ParserError, NoMethodError, TypeError
      Kathikon.error_for(response.status, {})
    end
  end
end
