# frozen_string_literal: true

require "json"
require_relative "base/text"

module Kathikon
  module Testing
    # The nodes of a temporary cluster, which `kathikon sandbox` runs. They are numbered from 1 to 3,
    # and `url` lists their addresses. Each method returns once the cluster has a leader again, unless
    # a majority is down, and raises RuntimeError on failure.
    class Nodes
      attr_reader :url

      # Yields the nodes of a new cluster. Internal to Testing.cluster.
      def self.open(settings)
        beside = Text.variable("KATHIKOND").to_s.sub(%r{[^/]*\z}, "kathikon")
        IO.popen([File.file?(beside) ? beside : "kathikon", "sandbox", "--json", "--settings", settings], "r+") do |pipe|
          yield new(pipe)
        ensure
          Process.kill("TERM", pipe.pid) # a forked process may keep the pipe open
        end
      end

      # Internal to Testing.cluster.
      def initialize(pipe)
        @pipe, @lock = pipe, Mutex.new
        @url = request["url"]
      end

      # Returns the leader's number, or nil if a majority is down.
      def leader = request("status")["leader"]

      # Kills the leader with SIGKILL.
      def kill_leader = kill(:leader)

      # Kills one node or all nodes with SIGKILL.
      def kill(node = :all) = tap { request("kill #{node}") }

      # Shuts down one node or all nodes gracefully.
      def stop(node = :all) = tap { request("stop #{node}") }

      # Restarts one node, or all nodes that are down, with their data.
      def start(node = :all) = tap { request("start #{node}") }

      private

      # Sends the command, if any, and returns the sandbox's next status.
      def request(command = nil)
        line = @lock.synchronize { @pipe.tap { @pipe.puts(command) if command }.gets }
        status = JSON.parse(line || '{"error": "the command has exited"}')
        status["error"] ? raise("kathikon sandbox: #{status["error"]}") : status
      end
    end
  end
end
