# frozen_string_literal: true

# Has no value, and does not ask to store one.
class QuietJob < ApplicationJob
  def perform = nil
end
