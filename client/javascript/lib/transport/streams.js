// A persistent HTTP connection to a node, which carries one request at a time.
import net from "node:net";
import tls from "node:tls";
import {ResponseParser} from "./http1.js";
import {lookup} from "./resolver.js";

const keepAliveMs = 1000; // the idle time before TCP keep-alive probes, as in node:http

export class Connection {
  // Starts to connect. `onData` is called whenever the node sends bytes, and `onClose` once when the connection ends.
  // `failedAddress` and `knowsCluster` select the host's addresses, as lookup() describes.
  constructor({host, port, tls: isSecure}, certificates, {onData, onClose, failedAddress, knowsCluster}) {
    Object.assign(this, {onData, onClose, isOpen: true, isConnected: false, exchange: null, closed: new AbortController()});
    // Try every address of a host name, even if the program has changed that default.
    const options = {host, port, autoSelectFamily: true, lookup: (...given) => lookup(...given, {signal: this.closed.signal, failedAddress, knowsCluster})};
    const servername = net.isIP(host) ? undefined : host;
    this.socket = isSecure ? tls.connect({...options, servername, ...certificates.connectOptions()}) : net.connect(options);
    this.socket.once("lookup", (error, address) => (this.firstAddress = address));
    this.socket.once(isSecure ? "secureConnect" : "connect", () => {
      this.isConnected = true;
      this.socket.setNoDelay(true).setKeepAlive(true, keepAliveMs);
      if (this.exchange) this._write();
    });
    this.socket.on("data", (bytes) => this._read(bytes)).on("error", (error) => this.close(error));
    this.socket.on("end", () => this._ended()).on("close", () => this.close());
  }

  // Sends a request's text. Calls onSending() when its first bytes leave, onData() for each incomplete part of the
  // response, and finally onDone(error, response).
  send(method, text, {onSending, onData, onDone}) {
    this.exchange = {text, onSending, onData, onDone, parser: new ResponseParser(method)};
    this.socket.ref();
    if (this.isConnected) this._write();
  }

  // Closes the connection, and fails its request with `error`.
  close(error) {
    if (!this.isOpen) return;
    const {exchange} = this;
    this.exchange = null;
    this.isOpen = false;
    this.closed.abort();
    this.socket.destroy();
    this.onClose(this);
    if (exchange) exchange.onDone(error || Object.assign(new Error("the connection was closed"), {code: "ECONNRESET"}));
  }

  _write() {
    const {text, onSending} = this.exchange;
    onSending();
    this.socket.write(text);
  }

  _read(bytes) {
    const {exchange} = this;
    if (!exchange) return this.close(); // no request is waiting for these bytes
    this.onData();
    try {
      if (!exchange.parser.push(bytes)) return exchange.onData();
    } catch (error) {
      return this.close(error);
    }
    // A node can reject a large request before it has read all of it.
    return this._finish(exchange.parser.keepsAlive && this.socket.writableLength === 0);
  }

  _ended() {
    if (this.exchange?.parser.endsAtClose()) this._finish(false);
    else this.close();
  }

  _finish(isReusable) {
    const {onDone, parser} = this.exchange;
    this.exchange = null;
    if (isReusable) this.socket.unref();
    else this.close();
    onDone(null, parser);
  }
}
