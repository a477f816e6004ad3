# frozen_string_literal: true

require_relative "../errors"

module Kathikon
  # The text of settings, which the node, the CLI and all packages read alike. Errors show only numeric settings,
  # because others may be secrets. Internal to the package.
  module Text
    # The characters that must not start or end a setting.
    STRAY = {
      "typographic quote" => /[\u00ab\u00bb\u2018-\u201f\u2039\u203a\u300c-\u300f]/,
      "invisible character" => /[\u0080-\u00a0\u00ad\u1680\u180e\u2000-\u200f\u2028-\u202f\u205f-\u206f\u3000\ufeff]/
    }.freeze

    class << self
      # Returns a setting without a byte order mark, surrounding whitespace and one pair of quotes. Raises Invalid
      # if it is not UTF-8, or if it then starts or ends with a typographic quote or an invisible character.
      def setting(name, value)
        text = decode(name, value.to_s.b).delete_prefix("\ufeff").strip.sub(/\A(["'])(.*)\1\z/m, '\2').strip
        { starts: text[0], ends: text[-1] }.each do |edge, character|
          kind, = STRAY.find { |_, pattern| pattern.match?(character) }
          reject(name, format("%s with the %s U+%04X; remove it", edge, kind, character.ord)) if kind
        end
        text
      end

      # Returns the setting in an environment variable, or nil if it is unset or blank. Rejects a trailing comment, which
      # systemd and Docker keep in the value.
      def variable(name, environment = ENV)
        text = setting(name, environment[name])
        reject(name, "has a trailing comment; put the comment on a separate line") if text.include?("#") && !File.exist?(text)
        text unless text.empty?
      end

      # Returns the milliseconds in an environment variable, or the default. Raises ArgumentError if they are outside the range.
      def milliseconds(name, default, range)
        text = variable(name) or return default
        return text.to_i if text.match?(/\A\d+\z/) && range.cover?(text.to_i)
        raise ArgumentError, "#{name} must be a number of milliseconds from #{range.min} to #{range.max}, not #{text.inspect}"
      end

      private

      def decode(name, bytes)
        reject(name, "is UTF-16 text; save it as UTF-8") if bytes.start_with?("\xFF\xFE".b, "\xFE\xFF".b)
        reject(name, "contains a zero byte, as UTF-16 text does; save it as UTF-8") if bytes.include?("\0")
        bytes.force_encoding(Encoding::UTF_8).valid_encoding? ? bytes : reject(name, "is not valid UTF-8")
      end

      def reject(name, problem) = raise(Invalid.new("#{name} #{problem}", field: name))
    end
  end
end
