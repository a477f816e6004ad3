# frozen_string_literal: true

require_relative "../errors"

module Kathikon
  # A file whose existence and age tell a readiness or liveness probe that the worker is running.
  class HealthFile
    INTERVAL = 0.5 # seconds between updates

    # Removes the file of an earlier run. Raises Invalid if the path is unusable.
    def initialize(path)
      @path = File.expand_path(path)
      raise IOError, "it is not a regular file" if File.exist?(@path) && !File.file?(@path)
      File.delete(@path) if File.exist?(@path)
      File.open("#{@path}.#{Random.rand(1 << 32)}", "wx") { |trial| File.delete(trial.path) } # a probe must not find the file yet
    rescue SystemCallError, IOError => e
      raise Invalid.new("cannot use #{@path} as the health file: #{e.message[/[^@]*/].strip}", field: "health_file")
    end

    def touch = logging_failure { File.open(@path, "a") { File.utime(nil, nil, @path) } }
    def remove = logging_failure { File.delete(@path) if File.exist?(@path) }

    private

    def logging_failure
      yield
    rescue SystemCallError => e
      Kathikon.log(:warn, "cannot update the health file: #{e.message}") unless @has_failed
      @has_failed = true
    end
  end
end
