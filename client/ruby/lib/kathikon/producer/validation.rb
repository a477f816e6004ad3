# frozen_string_literal: true

require_relative "../transport/transport"

module Kathikon
  # The cluster's rules for a new job. Only the spool applies them, because a node checks every other
  # job. A rule is a description of what is expected, and its test. Internal to the package.
  module Validation
    class << self
      # Returns why a node would reject this request body, as "field: reason", or nil.
      def problem(body)
        body = body.to_h { |field, value| [field, PAYLOADS.include?(field) ? value : JSON.parse(Kathikon.to_json(value))] }
        RULES.slice(*body.keys).each do |field, (expected, test)|
          return "#{field}: expected #{expected}" unless test.call(body[field])
          return "#{NEEDS[field]}: is required with #{field}" if NEEDS[field] && !body[NEEDS[field]] && ![false, "done"].include?(body[field])
          return "#{field}: cannot be combined with #{EXCLUDES[field]}" if body[EXCLUDES[field]]
        end
        "expires_in_ms: must be longer than the job's delay, because it counts from the enqueue" if expires_first?(body)
      end

      private

      def expires_first?(body)
        at, delay, expires_in = body.values_at("schedule_at_ms", "schedule_in_ms", "expires_in_ms").map(&:to_i)
        expires_in.positive? && (at.zero? ? delay : at - (Time.now.to_f * 1000)) >= expires_in
      end

      def within?(value, low, high) = value.is_a?(Numeric) && value.between?(low, high) && (value % 1).zero?
      def matches?(value, pattern) = value.is_a?(String) && value.match?(pattern)
      def number(value) = matches?(value, /\A\d+(\.0+)?\z/) ? value.to_i : value
      def integer(low, high) = ["an integer from #{low} to #{high}", ->(value) { within?(number(value), low, high) }]
      def text(size) = ["1 to #{size} bytes of printable UTF-8", ->(value) { matches?(value, /\A[^\x00-\x1f\x7f]+\z/) && value.bytesize <= size }]
      def json(size) = ["at most #{size} bytes of JSON", ->(value) { Kathikon.to_json(value).bytesize <= size }]
      def list(count, item) = ["at most #{count} items, each #{item[0]}", ->(all) { all.is_a?(Array) && all.size <= count && all.all?(item[1]) }]

      # A node rejects milliseconds that look like seconds.
      def time(low) = ["a time from 1974 to 9999", ->(value) { within?(number(value), low, TIME_MS_MAX) && !(1e9...1e11).cover?(value.to_i) }]
    end

    DAY_MS = 86_400_000
    DELAY_MS_MAX = 3650 * DAY_MS
    TIME_MS_MAX = 253_402_300_799_999
    PAYLOADS = %w[args meta].freeze
    QUEUE = %r{\A[\s\u00a0\u200b\ufeff]*+[\w.:/-]{0,128}[\s\u00a0\u200b\ufeff]*\z}
    UNTIL = /\A(start|done|\s*0*[1-9]\d*\s*(ms|sec|min|[smhdw])\s*)\z/
    ID = ["32 hex digits or a UUID", ->(value) { matches?(value, /\A(?![0-]*\z)(\h{32}|\h{8}(-\h{4}){4}\h{8})\z/) }].freeze
    BOOLEAN = ["true or false", ->(value) { [true, false].include?(value) }].freeze
    RULES = {
      "id" => ["#{ID.first}; for any other value, use the option key", ID.last],
      "worker" => text(255), "args" => json(1 << 20), "meta" => json(4096), "tags" => list(16, text(64)),
      "queue" => ["at most 128 characters from A-Z a-z 0-9 . _ : / -", ->(value) { matches?(value, QUEUE) }],
      "priority" => integer(0, 65_535), "max_attempts" => integer(1, 65_535), "lease_ms" => integer(1000, DAY_MS),
      "schedule_in_ms" => integer(0, DELAY_MS_MAX), "schedule_at_ms" => time(0),
      "unique_key" => text(255), "unique_replace" => BOOLEAN,
      "unique_until" => ['"start", "done" or a duration of at most 10 years',
                         ->(value) { within?(value, 1, DELAY_MS_MAX) || matches?(value, UNTIL) }],
      "after" => list(64, ID), "if_failed" => ['"cancel", "run" or "wait"', ->(value) { %w[cancel run wait].include?(value) }],
      "group" => text(128), "group_limit" => integer(1, 65_535), "group_ordered" => BOOLEAN,
      "group_rate_count" => integer(1, 1_000_000), "group_rate_period_ms" => integer(1, 31 * DAY_MS),
      "expires_in_ms" => integer(1, DELAY_MS_MAX), "expires_at_ms" => time(1)
    }.freeze
    NEEDS = { "unique_until" => "unique_key", "unique_replace" => "unique_key", "if_failed" => "after",
              "group_limit" => "group", "group_ordered" => "group", "group_rate_count" => "group" }.freeze
    EXCLUDES = { "group_limit" => "group_ordered", "expires_at_ms" => "expires_in_ms" }.freeze
  end
end
