# frozen_string_literal: true

require "logger"

module Kathikon
  # The logger of `kathikon-ruby`. It writes each message to stderr, and copies it to the application's logger. Internal to the package.
  class WorkerLogger < Logger
    LEVELS = %i[debug info warn error fatal].freeze

    def initialize(application_logger)
      super($stderr, progname: "kathikon")
      @copies = destinations(application_logger)
    end

    def add(severity, message = nil, progname = nil)
      severity ||= UNKNOWN
      return true if severity < level
      message = yield if message.nil? && block_given?
      super(severity, message, progname, &nil)
      @copies.each do |logger|
        logger.public_send(LEVELS.fetch(severity, :unknown), message || progname)
      rescue StandardError
        nil # a broken logger must not fail a handler that logs
      end
      true
    end
    alias log add

    private

    # Returns the logger, or the parts of a Rails broadcast, apart from those that would repeat a line on stderr.
    def destinations(logger)
      return logger.broadcasts.flat_map { |part| destinations(part) } if logger.class.method_defined?(:broadcasts)
      writes_to_stderr?(logger) ? [] : [logger]
    end

    # Logger has no accessor for its device. Stdout counts if it is the same terminal, file or pipe as stderr.
    def writes_to_stderr?(logger)
      return writes_to_stderr?(logger.__getobj__) if logger.class.method_defined?(:__getobj__)
      device = logger.instance_variable_get(:@logdev)&.dev
      device.equal?($stderr) || (device.is_a?(IO) && File.identical?(device, $stderr))
    rescue StandardError
      false
    end
  end
end
