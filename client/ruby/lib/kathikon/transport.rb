# frozen_string_literal: true

require_relative "settings"

module Kathikon
  JSON_DEPTH_MAX = 100 # the nesting limit of Ruby's JSON generator

  # Returns compact JSON. Raises TypeError for a value that JSON cannot represent, instead of
  # silently converting it to a string.
  def self.to_json(value)
    JSON.generate(check_json(value))
  rescue JSON::JSONError => e
    raise TypeError, "not JSON serializable: #{e.message}"
  end

  def self.check_json(value, depth = 0)
    raise TypeError, "not JSON serializable: the value is circular or more than #{JSON_DEPTH_MAX} levels deep" if depth > JSON_DEPTH_MAX
    case value
    when Hash
      odd = value.keys.grep_v(String).grep_v(Symbol)
      raise TypeError, "not JSON serializable: the key #{odd.first.inspect[0, 200]} is not a string" if odd.any?
      value.each_value { |item| check_json(item, depth + 1) }
    when Array then value.each { |item| check_json(item, depth + 1) }
    when nil, true, false, String, Symbol, Integer, Float then value
    else raise TypeError, "not JSON serializable: an instance of #{value.class}"
    end
  end
  private_class_method :check_json

  # Retries and failover: sends a request to one node after another until a node responds. Every
  # request is idempotent. The cluster recognizes a repeated creation by its id, a repeated claim by
  # its sequence number, and a repeated outcome by its lease token. All durations are in seconds.
  class Transport
    # The timeout sent to the node is this much shorter than the client's timeout, so that the node
    # has time to report that the request had no effect.
    RESPONSE_MARGIN = 0.5
    # How long to wait for a response before trying another node. The time doubles whenever all
    # nodes have been tried.
    NODE_TIMEOUT = 4.0
    TIMEOUT_MAX = 600.0 # the longest timeout that a node accepts
    PAUSE, PAUSE_MAX = 0.05, 1.0 # delay before a retry; doubles up to the maximum

    class << self
      # Test hooks. `recorder` handles all requests instead of a cluster. `override` holds the
      # settings for clients without an explicit URL. If `isolated` is true, such clients need one
      # of the two.
      attr_accessor :recorder, :override, :isolated
    end

    def initialize(settings, secret = settings.secret)
      @settings, @secret, @connections = settings, secret, Connections.new(settings.tls)
      @first = rand(settings.nodes.size) # the node to try first; changes only when it fails
    end

    def settings = (@settings.named ? nil : Transport.override) || @settings
    def overridden? = !settings.equal?(@settings)
    def close = @connections.close

    # Sends a request and returns the parsed response. `body` is a JSON-compatible value or a String
    # of NDJSON. `wait` is how long the node may hold a long poll, and `timeout` is the time allowed
    # in addition to `wait`.
    def call(method, path, body = nil, query: {}, headers: {}, timeout: settings.timeout, wait: 0.0)
      return Transport.recorder.call(method, path, body, *headers["Idempotency-Key"]) if Transport.recorder
      check_isolation(method, path)
      nodes, failed, maybe_done, last_error, wait_until = settings.nodes, 0, false, nil, Kathikon.now + wait
      first = @first # other threads change @first during this call
      loop do
        node, retry_after, held = nodes[(first + failed) % nodes.size], 0, [wait_until - Kathikon.now, 0.0].max
        began, try_timeout = Kathikon.now, try_timeout(wait_until + timeout - Kathikon.now - held, failed)
        begin
          response = send_request(node, method, path, body, query, headers, held, try_timeout)
          if response.status < 300
            @first = first + failed if failed.positive?
            return response.content
          end
          error, retry_after = error_for(response), response.retry_after
          raise error unless [503, 504].include?(response.status)
          maybe_done ||= response.status == 504
        rescue Unreached, Unanswered => e
          error = "#{node}: #{e.message}"
          maybe_done ||= e.is_a?(Unanswered)
        end
        last_error = error if last_error.nil? || Kathikon.now - began < held + try_timeout # an earlier error is more useful than a timeout
        failed += 1
        pause = pause(failed, retry_after)
        next sleep(pause) if Kathikon.now + pause < wait_until + timeout
        raise (maybe_done && method != "GET" ? OutcomeUnknown : Unavailable), "request timed out; last error: #{last_error}"
      end
    end

    private

    def check_isolation(method, path)
      return unless Transport.isolated && !@settings.named && !overridden?
      raise Invalid, "a test sent #{method} #{path} to the configured cluster; use Kathikon::Testing.recorded or Kathikon::Testing.node"
    end

    # Returns the timeout for one try. A node may hang, so this leaves time for other nodes if there
    # are any.
    def try_timeout(left, failed)
      nodes, left = settings.nodes.size, [left, 0.001].max
      nodes == 1 ? [left, TIMEOUT_MAX].min : [left / 2, NODE_TIMEOUT * (2.0**(failed / nodes))].min
    end

    # Returns the delay before the next try. Retry-After applies only after every node has been
    # tried.
    def pause(failed, retry_after)
      pause = [PAUSE * (2**[failed - 1, 10].min), PAUSE_MAX].min * (0.5 + (rand / 2))
      (failed % settings.nodes.size).zero? ? [pause, [retry_after, PAUSE_MAX].min].max : pause
    end

    # Sends the request to one node and returns its Response. `held` is the remaining long-poll
    # time.
    def send_request(node, method, path, body, query, headers, held, try_timeout)
      query = { **query, timeout_ms: ([try_timeout - RESPONSE_MARGIN, try_timeout / 2].max * 1000).round }
      if held.positive?
        fields = { wait_ms: (held * 1000).round }
        method == "GET" ? query.update(fields) : body = { **body, **fields }
      end
      headers = { "Content-Type" => "application/json", **headers } if body
      headers = { **headers, **@secret.headers } unless overridden?
      body = Kathikon.to_json(body) unless body.nil? || body.is_a?(String)
      @connections.send_request(node, method, "#{path}?#{URI.encode_www_form(query)}", headers, body, held + try_timeout)
    end

    def error_for(response)
      Kathikon.error_for(response.status, response.content.to_h)
    rescue JSON::ParserError, NoMethodError, TypeError
      Kathikon.error_for(response.status, {})
    end
  end
end
