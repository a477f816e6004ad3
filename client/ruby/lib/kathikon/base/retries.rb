# frozen_string_literal: true

require_relative "../errors"

module Kathikon
  # How a worker repeats its requests, with exponential backoff. Internal to the package.
  module Retries
    PAUSE, PAUSE_MAX = 0.1, 5.0 # seconds before a request is repeated; doubles up to the maximum

    # Returns whether a worker should repeat the request that raised `error`.
    def self.transient?(error) = !error.is_a?(Error) || error.is_a?(Unavailable) || error.is_a?(OutcomeUnknown) || error.status >= 500

    # Returns whether to retry a request that records finished work. An operator can still restore a missing permission.
    def self.resend?(error) = transient?(error) || error.is_a?(Refused)

    # Calls the block until it succeeds. `on_error` receives each exception. It raises one to give up, or returns :refused for the longest pause.
    def self.with_backoff(on_error, pause = PAUSE)
      yield
    rescue Exception => e
      pause = PAUSE_MAX if on_error.call(e) == :refused
      sleep(pause)
      pause = [2 * pause, PAUSE_MAX].min
      retry
    end
  end
end
