# frozen_string_literal: true

require "kathikon"
require "minitest/autorun"
require "tmpdir"

# Tests that certificate, key and CA files can be replaced while a client runs.
class TLSTest < Minitest::Test
  def run = Dir.mktmpdir { |directory| (@directory = directory) && super() }

  # Returns a self-signed certificate and its key.
  def identity(name)
    key, certificate = OpenSSL::PKey::EC.generate("prime256v1"), OpenSSL::X509::Certificate.new
    certificate.subject = certificate.issuer = OpenSSL::X509::Name.parse("/CN=#{name}")
    certificate.not_before, certificate.not_after, certificate.public_key = Time.now - 3600, Time.now + 3600, key
    certificate.version = 2
    certificate.add_extension(OpenSSL::X509::ExtensionFactory.new.create_extension("subjectAltName", "IP:127.0.0.1"))
    [certificate.sign(key, "SHA256"), key]
  end

  def write(**files)
    files.each do |name, content|
      File.write("#{@directory}/new", content.is_a?(String) ? content : content.to_pem)
      File.rename("#{@directory}/new", "#{@directory}/#{name}")
    end
  end

  # Starts a server that responds with the name in the client's certificate, and returns its URL.
  def serve
    server = TCPServer.new("127.0.0.1", 0)
    @thread = Thread.new do
      loop { respond(server.accept) }
    ensure
      server.close
    end
    "https://127.0.0.1:#{server.addr[1]}"
  end

  def respond(socket)
    context = OpenSSL::SSL::SSLContext.new.tap { |new| new.add_certificate(*@server) }
    context.verify_mode, context.verify_callback = OpenSSL::SSL::VERIFY_PEER, ->(*) { true }
    stream = OpenSSL::SSL::SSLSocket.new(socket, context).tap(&:accept)
    stream.gets("\r\n\r\n")
    body = JSON.generate([stream.peer_cert.subject.to_s])
    stream.write("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: #{body.size}\r\nConnection: close\r\n\r\n#{body}")
  ensure
    socket.close
  end

  def teardown = @thread.kill.join

  def test_valid_files_take_effect_and_invalid_files_do_not
    @server, old, new = %w[server old new].map { |name| identity(name) }
    write(ca: @server.first, cert: old.first, key: old.last)
    client = Kathikon::Client.new(serve, **%w[ca cert key].to_h { |name| [:"tls_#{name}", "#{@directory}/#{name}"] })
    seen = -> { client.request("GET", "/").first }
    assert_equal "/CN=old", seen.call
    write(cert: new.first, ca: @server.first.to_pem[0, 100])
    assert_equal "/CN=old", seen.call
    write(key: new.last.to_pem[0, 100], ca: "")
    assert_equal "/CN=old", seen.call
    write(key: new.last)
    assert_equal "/CN=new", seen.call
    write(ca: (@server = identity("renewed server")).first)
    assert_equal "/CN=new", seen.call
  end
end
