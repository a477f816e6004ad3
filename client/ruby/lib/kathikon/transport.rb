# frozen_string_literal: true

require_relative "settings"

module Kathikon
  # Returns compact JSON. Raises TypeError for a value that JSON cannot represent, instead of
  # silently converting it to a string.
  def self.to_json(value)
    JSON.generate(check_json(value))
  rescue JSON::JSONError => e
    raise TypeError, "this is no JSON: #{e.message}"
  end

  def self.check_json(value)
    case value
    when Hash
      odd = value.keys.find { |key| !key.is_a?(String) && !key.is_a?(Symbol) }
      raise TypeError, "this is no JSON: the key #{odd.inspect[0, 200]}" if odd
      value.each_value { |item| check_json(item) }
    when Array then value.each { |item| check_json(item) }
    when nil, true, false, String, Symbol, Integer, Float then value
    else raise TypeError, "this is no JSON: #{value.inspect[0, 200]}"
    end
  end
  private_class_method :check_json

  # Retries and failover: sends a request to one node after another until a node responds. Every
  # request is idempotent. The cluster recognizes a repeated creation by its id, a repeated claim by
  # its sequence number, and a repeated outcome by its lease token. All durations are in seconds.
  class Transport
    FOR_THE_WAY = 0.5 # the node times out this much earlier, so it can still report that nothing changed
    SILENCE = 4.0 # wait before trying another node; doubles after each round
    LONGEST = 600.0 # the longest timeout that a node accepts
    PAUSE, PAUSE_MAX = 0.05, 1.0 # delay before a retry; doubles up to the maximum

    class << self
      # Test hooks. `recorder` handles all requests instead of a cluster. `override` holds the
      # settings for clients without an explicit URL.
      attr_accessor :recorder, :instead
    end

    def initialize(settings, secret = settings.secret)
      @settings, @secret, @connections = settings, secret, Connections.new(settings.tls)
      @first = rand(settings.nodes.size) # changes only when that node fails
    end

    def settings = (@settings.named ? nil : Transport.instead) || @settings
    def close = @connections.close

    # Sends a request and returns the parsed response. `body` is a JSON-compatible value or a String
    # of NDJSON. `wait` is how long the node may hold a long poll, and `timeout` is the time allowed
    # in addition.
    def call(method, path, body = nil, query: {}, headers: {}, timeout: settings.timeout, wait: 0.0)
      return Transport.recorder.call(method, path, body) if Transport.recorder
      nodes, failed, maybe_done, heard, wait_until = settings.nodes, 0, false, nil, Kathikon.now + wait
      loop do
        node, wish, held = nodes[(@first + failed) % nodes.size], 0, [wait_until - Kathikon.now, 0.0].max
        began, patience = Kathikon.now, patience(wait_until + timeout - Kathikon.now - held, failed)
        begin
          answer = ask(node, method, path, body, query, headers, held, patience)
          if answer.status < 300
            @first += failed
            return answer.content
          end
          trouble, wish = refusal(answer), answer.retry_after
          raise trouble unless [503, 504].include?(answer.status)
          maybe_done ||= answer.status == 504
        rescue Unreached, Unanswered => e
          trouble = "#{node}: #{e.message}"
          maybe_done ||= e.is_a?(Unanswered)
        end
        heard = trouble if heard.nil? || Kathikon.now - began < held + patience # an earlier error is more useful than a timeout
        failed += 1
        pause = pause(failed, wish)
        next sleep(pause) if Kathikon.now + pause < wait_until + timeout
        raise (maybe_done && method != "GET" ? OutcomeUnknown : Unavailable), "no answer in time; the last error: #{heard}"
      end
    end

    private

    # Returns the timeout for one try. A node may hang, so this leaves time for other nodes if there
    # are any.
    def patience(left, failed)
      nodes, left = settings.nodes.size, [left, 0.001].max
      nodes == 1 ? [left, LONGEST].min : [left / 2, SILENCE * (2.0**(failed / nodes))].min
    end

    # Returns the delay before the next try. Retry-After applies only after every node has been
    # tried.
    def pause(failed, wish)
      pause = [PAUSE * (2**[failed - 1, 10].min), PAUSE_MAX].min * (0.5 + (rand / 2))
      (failed % settings.nodes.size).zero? ? [pause, [wish, PAUSE_MAX].min].max : pause
    end

    # Sends the request to one node and returns its Response. `held` is the remaining long-poll
    # time.
    def ask(node, method, path, body, query, headers, held, patience)
      query = { **query, timeout_ms: ([patience - FOR_THE_WAY, patience / 2].max * 1000).round }
      if held.positive?
        words = { wait_ms: (held * 1000).round }
        method == "GET" ? query.update(words) : body = { **body, **words }
      end
      headers = { "Content-Type" => "application/json", **headers } if body
      headers = { **headers, **@secret.headers } if settings.equal?(@settings)
      body = Kathikon.to_json(body) unless body.nil? || body.is_a?(String)
      @connections.ask(node, method, "#{path}?#{URI.encode_www_form(query)}", headers, body, held + patience)
    end

    def refusal(answer)
      Kathikon.refusal(answer.status, answer.content.to_h)
    rescue JSON::ParserError, NoMethodError, TypeError
      Kathikon.refusal(answer.status, {})
    end
  end
end
