# frozen_string_literal: true

require "json"
require_relative "../handler/outcome"

module Kathikon
  module ActiveJobs
    # Keeps the counters of `retry_on` in the second line of a job's failure reasons.
    #
    # The cluster keeps 256 bytes of an older reason. While its memory is full, it keeps 128 bytes of
    # a new reason, or even less. An attempt whose counters may have been lost in that way counts
    # toward every `retry_on`, so a job can get fewer retries than it declares, but never more.
    module RetryCounts
      LABEL = "\nretry_on counts: "
      # The counter of every `retry_on` that has no entry of its own.
      OTHERS = "*"
      # What remains of a reason that is cut to 128 bytes at a character boundary.
      CUT_BYTES_MIN = 128 - 3
      # The first line is limited so that the label survives that cut.
      FIRST_LINE_BYTES = CUT_BYTES_MIN - LABEL.bytesize
      COUNTS_BYTES_MAX = Endings::REASON_BYTES / 2

      class << self
        def fit?(counts) = JSON.generate(counts).bytesize <= COUNTS_BYTES_MAX

        # Returns `reason` with `counts` as its second line. The dashboard groups failures by the first
        # line. If that line has to be shortened, it is repeated in full after the counters.
        def insert(counts, reason)
          first, newline, rest = reason.partition("\n")
          line = "#{LABEL}#{JSON.generate(counts)}"
          return "#{first}#{line}#{newline}#{rest}" if first.bytesize <= FIRST_LINE_BYTES
          "#{Endings.cut(first, FIRST_LINE_BYTES - 3)}...#{line}\n#{reason}"
        end

        # Returns the counters after a number of failed `attempts`. `initial` has the counters that the
        # job had at attempt `first`, and `record` is the job as Client#get returns it.
        def restore(initial, attempts, record, first: 1)
          reasons, lost = reasons_by_attempt(record), 0
          attempts.downto(first) do |attempt|
            reason = reasons[attempt]
            counts = parse(reason)
            return add(counts, lost) if counts
            lost += 1 if reason.nil? || labelled?(reason)
          end
          add(initial, lost)
        end

        private

        # A manual retry restarts the attempt numbers, so the newest error with each number applies.
        # An error that replaced all older ones can be cut to any size, so it is left out if it is short.
        def reasons_by_attempt(record)
          errors = record["errors"].to_a
          oldest = errors.dig(0, "reason").to_s
          errors = errors.drop(1) if record["errors_dropped"].to_i.positive? && oldest.bytesize < CUT_BYTES_MIN && !parse(oldest)
          errors.to_h { |error| error.values_at("attempt", "reason") }
        end

        def labelled?(reason) = reason.match?(/\A.*#{LABEL}/o)

        def parse(reason)
          text = reason.to_s[/\A.*#{LABEL}(\{.*\})$/o, 1] or return
          counts = JSON.parse(text)
          counts if counts.each_value.all?(Integer)
        rescue JSON::ParserError
          nil
        end

        # Rails reads the Hash's default for a `retry_on` that has no entry.
        def add(counts, lost)
          counts = { OTHERS => 0, **counts } if lost.positive?
          Hash.new(counts[OTHERS].to_i + lost).update(counts.transform_values { |count| count + lost })
        end
      end
    end
  end
end
