"""A TLS-terminating proxy for PostgreSQL. Like cloud proxies, it sends full 16 KiB records, whereas PostgreSQL sends 8 KiB.

    postgres_tls.py PORT SOCKET CERTIFICATE      CERTIFICATE includes the key; the proxy runs until it is killed
"""
import socket
import ssl
import sys
import threading

RECORD = 16384


def pump(take, give):
    try:
        while data := take():
            give(data)
    except OSError:
        pass  # either side has gone


def serve(client, server, context):
    client.recv(8, socket.MSG_WAITALL)  # SSLRequest, which "S" accepts
    client.sendall(b"S")
    client = context.wrap_socket(client, server_side=True)
    server.settimeout(0.02)

    def filled():
        """A whole record, or what there is when the server pauses."""
        data = b""
        while len(data) < RECORD:
            try:
                more = server.recv(RECORD - len(data))
            except TimeoutError:
                if data:
                    break
                continue
            if not more:
                break
            data += more
        return data

    threading.Thread(target=pump, args=(filled, client.sendall), daemon=True).start()
    pump(lambda: client.recv(RECORD), server.sendall)
    server.close()


def main():
    port, path, certificate = sys.argv[1:]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    with socket.create_server(("127.0.0.1", int(port))) as listener:
        while True:
            client, _ = listener.accept()
            server = socket.socket(socket.AF_UNIX)
            server.connect(path)
            threading.Thread(target=serve, args=(client, server, context), daemon=True).start()


main()
