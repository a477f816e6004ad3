# frozen_string_literal: true

require "kathikon"
require "minitest/autorun"
require_relative "replace"

# Tests when a client uses the leader, with the table that all packages share.
class LeaderTableTest < Minitest::Test
  # Returns whether the event starts a search.
  def apply(leader, step, at)
    case step["event"]
    in "response" then return leader.note_response(step["node"], step["invites"], at)
    in "failure" then leader.forget(step["node"], at)
    in "found" then leader.found(step["node"], step["ms"] / 1000.0, 0, step["home_ms"] / 1000.0)
    in "call" then assert_equal step["starts"], leader.start(0, at), step.to_s
    end
    false
  end

  JSON.parse(File.read("#{__dir__}/../../../tests/integration/workers/leader.json")).each do |row|
    define_method("test_#{row["name"]}") do
      leader = Kathikon::Leader.new(Struct.new(:rand).new(row["random"]))
      row["steps"].each do |step|
        times = (step["at"]...step.fetch("until", step["at"] + 1)).step(step.fetch("every", 1))
        assert_equal step["searches"].to_i, times.count { |at| apply(leader, step, at / 1000.0) }, step.to_s
      end
    end
  end
end

# Tests a busy client whose home is node 0, and which knows node 1 as the leader. The nodes are scripted, and the clock stands still.
class LeaderTransportTest < Minitest::Test
  def run = Replace.during(Kathikon, :now, 0.0) { super() }

  def setup
    @transport = Kathikon::Client.new("http://127.0.0.1:1,http://127.0.0.1:2,http://127.0.0.1:3").transport
    @cluster = @transport.settings.cluster
    @nodes, @leader = @cluster.endpoints, @cluster.leader
    @cluster.first = @nodes[0]
    50.times { @leader.note_response(@nodes[0], false, 0.0) }
    @leader.found(@nodes[1], 0.001, @nodes[0], 0.001)
    respond = method(:respond)
    @nodes.each_with_index { |node, index| node.define_singleton_method(:send_request) { |*| respond.call(index) } }
  end

  def respond(index)
    @tried << index
    status, body = (@at_leader&.call if index == 1) || [200, {}]
    Kathikon::Response.new("HTTP/1.1 #{status} X\r\nKathikon-Direct: #{index == 1}\r\n\r\n").tap { |response| response.body = JSON.generate(body) }
  end

  # Makes a call, and returns the nodes that it tried.
  def tried(&at_leader)
    @tried, @at_leader = [], at_leader
    @transport.call("GET", "/v1/cluster")
    @tried
  end

  def test_a_call_continues_at_home_after_a_failed_try
    assert_equal [[1], [1], [1, 0], [0]], [tried, tried, tried { [503, {}] }, tried]
  end

  def test_a_call_continues_at_home_if_another_call_has_already_forgotten_the_leader
    assert_equal [[1, 0], [0]], [tried { @leader.forget(@nodes[1], 0.0) && raise(Kathikon::Unanswered) }, tried]
  end

  def test_unserved_rows_forget_the_leader_and_keep_the_home
    assert_equal [[1], [0]], [tried { [207, { jobs: [{ status: 503 }] }] }, tried]
  end

  def test_a_new_home_forgets_the_leader
    @cluster.leave(@nodes[0], @nodes[2])
    assert_equal [[2], true], [tried, @leader.start(@nodes[0], 0.0).equal?(@nodes[0])]
  end
end
