# frozen_string_literal: true

autoload :OpenSSL, "openssl" unless defined?(OpenSSL)

module Kathikon
  # Loads OpenSSL for the first TLS request. A load that stops halfway breaks OpenSSL for the whole process,
  # so it runs in a separate thread, which a caller's timeout cannot reach, and forks wait for it. Loading
  # it any earlier would harm a program that sets SSL_CERT_FILE in the meantime.
  module OpenSSLLoader
    # Starts the load if necessary, and waits until it has ended.
    def self.finish
      @thread ||= Thread.new { load_while_forks_wait }
      @thread.join
    rescue ThreadError
      nil # no thread can start, so the first connection autoloads OpenSSL
    end

    # The hook must not stay, because it would recurse with a hook that the program adds with an alias.
    def self.load_while_forks_wait
      loader, hook = Thread.current, Module.new
      hook.define_method(:_fork) { loader.join && super() }
      Process.singleton_class.prepend(hook)
      require "openssl"
    rescue LoadError
      nil # the first connection raises this error
    ensure
      hook.remove_method(:_fork)
    end
    private_class_method :load_while_forks_wait
  end
  private_constant :OpenSSLLoader

  # The TLS settings of a client. The PEM files are reread when they change, so certificates can be
  # renewed while the program runs. While a file is incomplete, or the certificate and the key do not
  # match, the previous contents stay in use.
  class TLSFiles
    # Raises an exception unless the server's certificate names the dialed host or a node. The CA may also serve other services.
    def self.check_server_name(certificate, host)
      names = certificate.extensions.find { |extension| extension.oid == "subjectAltName" }&.value.to_s
      accepted = [host.delete_suffix("."), *names.scan(/node-\d+\.kathikon/i)]
      return if accepted.any? { |name| OpenSSL::SSL.verify_certificate_identity(certificate, name) }

      raise OpenSSL::SSL::SSLError, "the server's certificate is for #{names.empty? ? "no host" : names}, but must name #{host} or node-N.kathikon"
    end

    # `paths` is {authority:, certificate:, key:}, with absolute paths.
    def initialize(paths)
      @paths, @lock = paths, Mutex.new
    end

    # Returns the context for a new connection. Raises an exception if the files have never been valid.
    def context
      @lock.synchronize do
        versions = @paths.values.compact.map { |path| version(path) }
        @context, @versions = build_context, versions unless versions == @versions
        @context
      end
    end

    private

    def version(path)
      File.stat(path).then { |file| [file.ino, file.size, file.ctime] }
    rescue SystemCallError
      nil
    end

    # With the cluster's CA, check_server_name replaces OpenSSL's host name verification.
    def build_context
      @store = load_or_keep(@store) { read_authorities }
      @identity = load_or_keep(@identity) { read_identity } if @paths[:certificate]
      context = OpenSSL::SSL::SSLContext.new
      context.set_params(cert_store: @store, verify_hostname: @paths[:authority].nil?)
      context.add_certificate(*@identity) if @identity
      context.tap(&:setup)
    end

    def load_or_keep(previous)
      yield
    rescue OpenSSL::OpenSSLError, SystemCallError, ArgumentError => e
      previous or raise IOError, "cannot load the TLS files #{@paths.values.compact.join(", ")}: #{e.message}"
    end

    def read_authorities
      OpenSSL::X509::Store.new.tap { |store| @paths[:authority] ? store.add_file(@paths[:authority]) : store.set_default_paths }
    end

    # Returns the certificate, its key and its chain.
    def read_identity
      certificate, *chain = OpenSSL::X509::Certificate.load_file(@paths[:certificate])
      key = OpenSSL::PKey.read(File.binread(@paths[:key] || @paths[:certificate]))
      raise ArgumentError, "the key does not match the certificate" unless certificate.check_private_key(key)
      [certificate, key, chain]
    end
  end
end
