# frozen_string_literal: true

require "tmpdir"
require_relative "../kathikon"

module Kathikon
  # Test helpers that record enqueued jobs or start a real node.
  module Testing
    # The recorded jobs, in the order in which they were enqueued. Their arguments have been
    # converted to JSON and back, as a worker would receive them. `calls` lists all other requests,
    # such as batches, schedules and cancellations, as [method, path, body].
    class Recorded < Array
      def calls = @calls ||= []

      # Runs the recorded jobs, including jobs that their handlers enqueue.
      def run = each { |job| job.run { Task.find(job).do(job) } }

      # Records a request and returns a fake response.
      def call(method, path, body)
        raise "#{method} #{path} needs a real response; use Kathikon::Testing.node" if method == "GET" || path == "/v1/jobs/claim"
        return { "new" => body.each_line { |line| take(JSON.parse(line)) }.lines.size, "exists" => 0, "errors" => [] } if body.is_a?(String)
        body = JSON.parse(Kathikon.to_json(body))
        path == "/v1/jobs" ? take(body) : { "state" => calls.push([method, path, body]) && "" }
      end

      private

      def take(job)
        push(Attempt.new({ "queue" => "default", "attempt" => 1, "max_attempts" => 1, "tags" => [], **job }))
        { "id" => job["id"], "state" => "available", "outcome" => "new" }
      end
    end

    module_function

    # Yields a Recorded list that collects the requests of all clients while the block runs. No
    # request reaches a cluster. Calls that need a real response, such as reading a job's result,
    # raise an exception.
    def recorded
      yield Transport.recorder = Recorded.new
    ensure
      Transport.recorder = nil
    end

    # Starts a single-node cluster and yields its URL. Inside the block, every client without an
    # explicit `url` uses this node. The node and its directory are removed afterward, even if this
    # process is killed.
    #
    # - `program`: the path of kathikond. The default is $KATHIKOND, or kathikond from the PATH.
    # - `settings`: extra lines for the node's configuration file.
    # - `timeout`: the seconds to wait for the node to become ready.
    def node(program: ENV.fetch("KATHIKOND", "kathikond"), settings: "", timeout: 30)
      directory = Dir.mktmpdir("kathikon-node-")
      File.write("#{directory}/conf", "election_timeout = 100\n#{settings}\n")
      environment = { **ENV.keys.grep(/\AKATHIKON_/).to_h { |name| [name, nil] }, "PATH" => "#{ENV["PATH"]}:/usr/local/sbin:/usr/sbin" }
      process = Process.detach(spawn(environment, program, "--config", "#{directory}/conf", "--data", "#{directory}/data", "--listen_client",
                                     "127.0.0.1:0", "--listen_http", "127.0.0.1:0", in: File::NULL, err: "#{directory}/log"))
      # This shell kills the node when its stdin closes, which happens however this process exits.
      end_it = 'cat >/dev/null; kill -KILL "$0" 2>/dev/null; rm -rf -- "$1"'
      guard = IO.popen(["/bin/sh", "-c", end_it, process.pid.to_s, directory, { pgroup: true }], "w")
      before, ENV["KATHIKON_URL"] = ENV["KATHIKON_URL"], url = "http://127.0.0.1:#{port(process, "#{directory}/log", Kathikon.now + timeout)}"
      Transport.override = Settings.new
      yield url
    ensure
      Transport.override = nil
      ENV["KATHIKON_URL"] = before if url
      guard ? guard.close : FileUtils.rm_r(directory)
      process&.join
    end

    def port(process, log, limit)
      until (output = File.read(log)).include?("event=leader_ready") && (port = output[/ event=ready .*http_port=(\d+)/, 1])
        raise "kathikond exited: #{output.lines.last}" unless process.alive?
        raise "timed out waiting for kathikond to start" if Kathikon.now >= limit
        sleep(0.01)
      end
      port
    end
    private_class_method :port
  end
end
