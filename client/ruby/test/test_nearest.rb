# frozen_string_literal: true

require "kathikon"
require "minitest/autorun"
require_relative "replace"

# Tests when a client surveys its nodes, on a virtual clock.
class NearestTest < Minitest::Test
  class Cluster
    attr_accessor :first

    def endpoints = %i[near far]
    def leave(_, other) = self.first = other
  end

  def setup
    @cluster, @times = Cluster.new, { near: 0.001, far: 0.08 }
    @cluster.first = :near
    @nearest = Kathikon::Nearest.new(@cluster, nil)
    times, probed = @times, (@probed = [])
    @nearest.define_singleton_method(:time) { |node| probed.push(node) && times[node] }
  end

  # Makes a call in each of the seconds, and returns those that had a survey.
  def surveys(seconds)
    seconds.select do |second|
      @probed.clear
      Replace.during(Kathikon, :now, -> { second }) { @nearest.note_success }&.join
      @probed.any?
    end
  end

  def test_surveys_slow_down_to_one_in_ten_minutes
    assert_equal [1, 5, 21, 621, 1221], surveys(0...1300)
  end

  def test_a_client_returns_within_a_minute_after_its_node
    surveys(0...100)
    @cluster.first, @times[:near] = :far, Float::INFINITY
    assert_equal [141, 201, 261, 321, 381], surveys(100...400)
    @times[:near] = 0.001
    assert_equal [[441], :near], [surveys(400...460), @cluster.first]
  end
end
