# frozen_string_literal: true

require "tmpdir"
require_relative "recorder"
require_relative "sandbox"

module Kathikon
  # Test helpers that record enqueued jobs or start real nodes.
  module Testing
    module_function

    # Makes every request outside these helpers raise Invalid, so that a test cannot reach
    # the cluster that the environment or a task names. Other clients with an explicit `url` are not affected.
    def isolate = Transport.isolated = true

    # Yields a Recorded list that collects the requests of all clients while the block runs. No
    # request reaches a cluster. Calls that need a real response, such as reading a job's result,
    # raise an exception.
    def recorded
      outer = Transport.recorder
      yield Transport.recorder = Recorded.new
    ensure
      Transport.recorder = outer
    end

    # Starts a single-node cluster and yields its URL. Inside the block, every task and every client without an
    # explicit `url` uses this node. The node and its directory are removed afterward, even if this
    # process is killed.
    #
    # - `program`: the path of kathikond. The default is $KATHIKOND, or kathikond from the PATH.
    # - `settings`: extra lines for the node's configuration file.
    # - `timeout`: the seconds to wait for the node to become ready.
    def node(program: Text.variable("KATHIKOND") || "kathikond", settings: "", timeout: 30)
      directory = Dir.mktmpdir("kathikon-node-")
      File.write("#{directory}/conf", "election_timeout = 100\n#{settings}\n")
      environment = { **ENV.keys.grep(/\AKATHIKON_/).to_h { |name| [name, nil] }, "PATH" => "#{ENV["PATH"]}:/usr/local/sbin:/usr/sbin" }
      process = Process.detach(spawn(environment, program, "--config", "#{directory}/conf", "--data", "#{directory}/data", "--listen_client",
                                     "127.0.0.1:0", "--listen_http", "127.0.0.1:0", in: File::NULL, err: "#{directory}/log"))
      # This shell kills the node when its stdin closes, which happens however this process exits.
      end_it = 'cat >/dev/null; kill -KILL "$0" 2>/dev/null; rm -rf -- "$1"'
      guard = IO.popen(["/bin/sh", "-c", end_it, process.pid.to_s, directory, { pgroup: true }], "w")
      url = "http://127.0.0.1:#{port(process, "#{directory}/log", Kathikon.now + timeout)}"
      redirect(url) { yield url }
    ensure
      guard ? guard.close : FileUtils.rm_r(directory)
      process&.join
    end

    # Like `node`, but starts three nodes and yields them as Nodes, which you can kill and restart. It
    # runs `kathikon sandbox` from the directory of $KATHIKOND, or from the PATH.
    def cluster(settings: "") = Nodes.open(settings) { |nodes| redirect(nodes.url) { yield nodes } }

    # Like `node`, but under `kathikon sandbox`, deletes the sandbox's data and uses its nodes and faults instead.
    def sandbox_or_node(&test)
      sandbox = Text.variable("KATHIKON_SANDBOX") or return node(&test)
      url = Text.setting("KATHIKON_URL", ENV.fetch("KATHIKON_URL"))
      reset(URI(sandbox))
      redirect(url) { yield url }
    end

    def reset(sandbox)
      request = "POST /reset HTTP/1.1\r\nHost: #{sandbox.host}:#{sandbox.port}\r\nContent-Length: 0\r\n\r\n"
      response = Socket.tcp(sandbox.hostname, sandbox.port) { |socket| Connection.new(socket, nil).exchange(request, TryTimer.new(300)) }
      raise "kathikon sandbox: cannot delete the data: #{response.body}" unless response.status == 200
    end

    def redirect(url)
      outer, variables = Transport.override, %w[KATHIKON_URL KATHIKON_SPOOL].to_h { |name| [name, ENV[name]] }
      outer_nodes = Transport.test_nodes
      ENV.update("KATHIKON_URL" => url, "KATHIKON_SPOOL" => nil)
      # The node would reject an access token that belongs to another cluster.
      Transport.override = Cluster.attach(Settings.new(environment: ENV.to_h.reject { |name, _| name.include?("TOKEN") }))
      Transport.test_nodes = [*outer_nodes, *Transport.override.nodes]
      yield
    ensure
      Transport.override, Transport.test_nodes = outer, outer_nodes
      ENV.update(variables)
    end

    def port(process, log, limit)
      until (output = File.read(log)).include?("event=leader_ready") && (port = output[/ event=ready .*http_port=(\d+)/, 1])
        raise "kathikond exited: #{File.readlines(log).last}" unless process.alive?
        raise "timed out waiting for kathikond to start" if Kathikon.now >= limit
        sleep(0.01)
      end
      port
    end
    private_class_method :port, :redirect, :reset
  end
end
