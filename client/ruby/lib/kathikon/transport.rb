# frozen_string_literal: true

require_relative "settings"

module Kathikon
  # JSON without blanks, as other languages write it. TypeError for what is no JSON: it shall not become a text in silence.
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

  # One request, sent until it is answered: which node is asked, and what is sent again. Every request may be sent again, since the
  # cluster knows it again: what is made by its id, a claim by its number, the end of an attempt by its token.
  class Transport
    FOR_THE_WAY = 0.5 # so much earlier than we the node gives up, and can still say that nothing was done
    SILENCE = 4.0 # so long a node may be silent before another one is asked; doubles when all were asked
    LONGEST = 600.0 # so long a node takes at most, whatever it is told
    PAUSE, PAUSE_MAX = 0.05, 1.0 # before the second try; doubles

    class << self
      # For tests: who answers in place of all clusters; and the settings of clients that name no node.
      attr_accessor :recorder, :instead
    end

    def initialize(settings, secret = settings.secret)
      @settings, @secret, @connections = settings, secret, Connections.new(settings.tls)
      @first = rand(settings.nodes.size) # stays while that works
    end

    def settings = (@settings.named ? nil : Transport.instead) || @settings
    def close = @connections.close

    # What the cluster answers. `body`: anything that is JSON, or a String of lines as they are. `wait`: the node may hold the request for
    # so long until there is something to tell; `timeout` is for all else.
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
        heard = trouble if heard.nil? || Kathikon.now - began < held + patience # silence says less than an earlier error
        failed += 1
        pause = pause(failed, wish)
        next sleep(pause) if Kathikon.now + pause < wait_until + timeout
        raise (maybe_done && method != "GET" ? OutcomeUnknown : Unavailable), "no answer in time; the last error: #{heard}"
      end
    end

    private

    # So long a node may be silent. It may hang: if there is another one, that is asked soon.
    def patience(left, failed)
      nodes, left = settings.nodes.size, [left, 0.001].max
      nodes == 1 ? [left, LONGEST].min : [left / 2, SILENCE * (2.0**(failed / nodes))].min
    end

    # Before the next try. A node's wish counts when all were asked.
    def pause(failed, wish)
      pause = [PAUSE * (2**[failed - 1, 10].min), PAUSE_MAX].min * (0.5 + (rand / 2))
      (failed % settings.nodes.size).zero? ? [pause, [wish, PAUSE_MAX].min].max : pause
    end

    # `held`: so long the node may hold the request.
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
