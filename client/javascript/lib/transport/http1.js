// HTTP/1.1 messages (RFC 9112). The package does not use node:http, which needs about twice as much CPU time for a
// small request.
import {Buffer} from "node:buffer";
import {addressOf} from "../base/typed.js";

const headBytesMax = 65536; // the limit on a response's head, and on each line of the chunked encoding
const noBytes = Buffer.alloc(0);

// Throws TypeError if the method or the path would break the request line.
export function checkRequestLine(method, path) {
  if (!/^[A-Za-z]+$/.test(method)) throw new TypeError(`${JSON.stringify(method)} is not an HTTP method`);
  if (/[^!-\xff]/.test(path)) throw new TypeError(`the path ${JSON.stringify(path)} has unescaped characters; use encodeURIComponent()`);
}

// Returns the text of a request to a node. The body's default type is JSON.
export function encodeRequest(node, {method, target, headers = {}, body}) {
  const host = addressOf(node);
  let head = `${method} ${target} HTTP/1.1\r\nHost: ${node.port === (node.tls ? 443 : 80) ? host.replace(/:\d+$/, "") : host}\r\n`;
  for (const name of Object.keys(headers)) head += `${name}: ${headers[name]}\r\n`;
  if (body === undefined) return method === "GET" ? `${head}\r\n` : `${head}Content-Length: 0\r\n\r\n`;
  if (!headers["Content-Type"]) head += "Content-Type: application/json\r\n";
  return `${head}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
}

// The bytes are not an HTTP response. `bytes` holds the first of them.
export class NotHttp extends Error {
  constructor(why, bytes = noBytes) {
    super(`the response is not valid HTTP: ${why}`);
    this.bytes = bytes;
  }
}

// Parses one response from the pieces in which it arrives. The finished parser has `status`, `reason`, `headers` (a Map
// with lowercase names), `body`, and `keepsAlive`, which is true if the connection can carry another request.
export class ResponseParser {
  constructor(method) {
    this.isHeadOnly = method === "HEAD";
    this.unread = noBytes;
    this.parts = []; // of the body
    this.left = 0; // the remaining bytes of the body or the current chunk
    this.isChunked = false;
    this.next = this._head; // the step that needs more bytes, or null when the response is complete
  }

  // Consumes bytes, and returns whether the response is complete. Throws NotHttp.
  push(bytes) {
    this.unread = this.unread.length === 0 ? bytes : Buffer.concat([this.unread, bytes]);
    while (this.next) if (!this.next()) return false;
    if (this.unread.length > 0) this.keepsAlive = false;
    return true;
  }

  // Returns whether the end of the connection completes the response.
  endsAtClose() {
    return this.left === Infinity;
  }

  get body() {
    return this.parts.length === 1 ? this.parts[0] : Buffer.concat(this.parts);
  }

  // Consumes and returns the text before `delimiter`, or returns null if the delimiter has not arrived.
  _until(delimiter) {
    const end = this.unread.indexOf(delimiter, 0, "latin1");
    if ((end < 0 ? this.unread.length : end) > headBytesMax) throw new NotHttp(`its head exceeds ${headBytesMax} bytes`);
    if (end < 0) return null;
    const text = this.unread.toString("latin1", 0, end);
    this.unread = this.unread.subarray(end + delimiter.length);
    return text;
  }

  // Each step below returns false if it needs more bytes.

  _head() {
    if (this.unread.length < 5) return false;
    if (this.unread.toString("latin1", 0, 5) !== "HTTP/") throw new NotHttp("it has no status line", this.unread);
    const head = this._until("\r\n\r\n");
    if (head === null) return false;
    const lines = head.split("\r\n");
    const start = /^HTTP\/1\.([01]) ([1-9]\d\d) ?(.*)$/.exec(lines[0]);
    if (!start) throw new NotHttp("its status line is malformed");
    this.status = Number(start[2]);
    if (this.status < 200) return true; // an interim response, which the final one follows
    this.reason = start[3];
    this.headers = new Map();
    for (let i = 1; i < lines.length; i++) {
      const colon = lines[i].indexOf(":");
      this.headers.set(lines[i].slice(0, colon).toLowerCase(), lines[i].slice(colon + 1).trim());
    }
    this.keepsAlive = start[1] === "1" && !/close/i.test(this.headers.get("connection") || "");
    this.next = this._firstBodyStep();
    return true;
  }

  _firstBodyStep() {
    if (this.isHeadOnly || this.status === 204 || this.status === 304) return null;
    this.isChunked = /chunked$/i.test(this.headers.get("transfer-encoding") || "");
    if (this.isChunked) return this._chunkSize;
    const length = this.headers.get("content-length");
    if (length !== undefined && !/^\d{1,15}$/.test(length)) throw new NotHttp("its Content-Length is not a number");
    this.left = length === undefined ? Infinity : Number(length);
    return this._content;
  }

  _content() {
    const size = Math.min(this.left, this.unread.length);
    if (size > 0) this.parts.push(this.unread.subarray(0, size));
    this.unread = size === this.unread.length ? noBytes : this.unread.subarray(size);
    this.left -= size;
    if (this.left > 0) return false;
    this.next = this.isChunked ? this._chunkEnd : null;
    return true;
  }

  _chunkSize() {
    const line = this._until("\r\n");
    if (line === null) return false;
    if (!/^[0-9a-f]{1,12}\s*(;|$)/i.test(line)) throw new NotHttp("a chunk has no size");
    this.left = parseInt(line, 16);
    this.next = this.left > 0 ? this._content : this._trailer;
    return true;
  }

  _chunkEnd() {
    const line = this._until("\r\n");
    if (line) throw new NotHttp("a chunk exceeds its size");
    if (line !== null) this.next = this._chunkSize;
    return line !== null;
  }

  _trailer() {
    const line = this._until("\r\n");
    if (line === "") this.next = null;
    return line !== null;
  }
}
