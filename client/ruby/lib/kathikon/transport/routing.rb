# frozen_string_literal: true

require_relative "../base/tls"
require_relative "connections"
require_relative "leader"
require_relative "nearest"

module Kathikon
  # What a client knows about its cluster: the connections to the nodes, the node to try first, and
  # the cluster's id. A client shares this with its workers.
  class Cluster
    attr_reader :endpoints, :nearest, :leader
    # `first` is the home, which a call tries first unless it uses the leader. `id` is nil until a node has sent its Kathikon-Cluster header.
    attr_accessor :first, :id
    attr_accessor :named_by_task # true if a task names this cluster's client

    # Gives the settings their Cluster unless they have one, and returns the settings.
    def self.attach(settings) = settings.tap { settings.cluster ||= new(settings.nodes, settings.tls) }

    def initialize(nodes, tls_paths)
      tls = TLSFiles.new(tls_paths)
      @endpoints = nodes.uniq.map { |node| Endpoint.new(node, tls, self) }
      @first, @nearest, @leader = @endpoints.sample, Nearest.new(self, tls), Leader.new
    end

    def shares_node?(other) = equal?(other) || @endpoints.map(&:node).intersect?(other.endpoints.map(&:node))
    def known_same?(other) = shares_node?(other) || (!@id.nil? && @id == other.id)

    # Returns whether two clients reach the same cluster. Until both know their cluster's id, different
    # addresses count as aliases, unless a task names one of the clients.
    def same?(other) = shares_node?(other) || (@id && other.id ? @id == other.id : !@named_by_task && !other.named_by_task)

    def after(endpoint) = @endpoints[(@endpoints.index(endpoint) + 1) % @endpoints.size]

    # Records a successful response, and starts the background probes that are due.
    def note_success(endpoint, invites)
      return if @endpoints.one?
      @nearest.note_success
      @nearest.start_search if @leader.note_response(endpoint, invites, Kathikon.now)
    end

    # Records a failed try, and returns the Endpoint to try next. A `direct` try at the leader never changes the home.
    def note_failure(endpoint, direct, alternative = nil)
      @leader.forget(endpoint, Kathikon.now)
      direct ? @first : leave(endpoint, alternative)
    end

    # Leaves a failed or distant `endpoint`, and returns the Endpoint to try next. Later calls start
    # there too, even if the failed call has no time left.
    def leave(endpoint, alternative = nil)
      following = alternative || after(endpoint)
      @first = following if @first.equal?(endpoint)
      following
    end

    # Adopts another cluster's id if every node has named that id in a rejection. `named` maps
    # Endpoints to ids. Returns whether the rejected request should now succeed.
    def follow(named)
      ids = named.values.uniq
      return false unless named.size == @endpoints.size && ids.size == 1 && ids.first
      previous, @id = @id, ids.first
      return true if previous == @id || !Kathikon.respond_to?(:log) # the watchdog process has no logger
      Kathikon.log(:warn, "all configured nodes now belong to cluster #{@id} instead of #{previous}. The cluster was probably " \
                          "restored from a backup or reinstalled, so this client continues with the new cluster")
      true
    end

    def close = @endpoints.each(&:close)
  end
end
