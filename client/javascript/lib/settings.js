// Where the nodes are and how they are reached: from arguments, else from the environment.
import {X509Certificate, createPrivateKey} from "node:crypto";
import fs from "node:fs";
import process from "node:process";
import {Invalid} from "./errors.js";
import {authorization, secretOf} from "./secret.js";
import {numberOf} from "./typed.js";

const clientPort = 7600;
export const aboveClientPort = 80; // HTTP, unless it was set
const usualTimeoutMs = 10000; // longer than a fail-over, shorter than the 30 s after which web servers end a request
const units = {ms: 1, s: 1000, m: 60000, h: 3600000, d: 86400000};

// The node of a test, while there is one: clients without a url of their own use it, whatever the environment says.
export const instead = {nodes: null};

// `30s`, `500ms`, `2m`: as the `kathikon` tool reads them.
export function parseDuration(text, name) {
  const found = /^\s*(\d+)(ms|s|m|h|d)\s*$/.exec(text);
  if (!found) throw new Invalid(`${name}: expected a number with a unit (ms, s, m, h or d), such as 30s, not ${JSON.stringify(text)}`, {field: name});
  return Number(found[1]) * units[found[2]];
}

// The nodes of `http://a:7680,http://b:7680`. What has no scheme is plain HTTP, at `port` if it has none either.
export function parseUrl(text, port = clientPort + aboveClientPort) {
  const parts = text.split(",").map((part) => part.trim()).filter(Boolean);
  if (parts.length === 0) throw new Invalid("the URL contains no node address", {field: "url"});
  return parts.map((part) => {
    const bare = !part.includes("://");
    let url;
    try {
      url = new URL(bare ? `http://${part}` : part);
    } catch {
      url = null;
    }
    const tls = Boolean(url) && url.protocol === "https:";
    if (!url || !(tls || url.protocol === "http:") || url.pathname !== "/" || url.search || url.username) {
      throw new Invalid(`${part} is not a valid node address (example: http://queue1:7680)`, {field: "url"});
    }
    const usual = bare ? port : tls ? 443 : 80;
    // URL drops a port that is its scheme's own.
    const given = url.port || (/:0*80$/.test(part) ? 80 : usual);
    return {host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(given), tls};
  });
}

// The HTTP addresses of the nodes in KATHIKON_NODES, which names their client ports.
export function parseNative(text, tls) {
  const nodes = parseUrl(text, clientPort).map(({host, port}) => ({host, port: port + aboveClientPort, tls, clientPort: port}));
  if (nodes.every((node) => node.port < 65536)) return nodes;
  throw new Invalid("KATHIKON_NODES: the HTTP port (client port + 80) exceeds 65535; set KATHIKON_URL to the nodes' HTTP addresses", {field: "url"});
}

// With the cluster's own authority the purpose of a node's certificate counts and not its name, as in libkathikon: those
// certificates need no host names. Else it is the system's authorities, and names. Contents of the files, so that a thread can
// have them.
function readTls({ca, cert, key}) {
  const checked = (field, file, check) => {
    if (!file) return undefined;
    try {
      const contents = fs.readFileSync(file);
      check(contents);
      return contents;
    } catch (error) {
      throw new Invalid(`tls.${field}: ${file} cannot be loaded: ${error.message}`, {field: `tls.${field}`});
    }
  };
  return {
    ca: checked("ca", ca, (contents) => new X509Certificate(contents)),
    cert: checked("cert", cert, (contents) => new X509Certificate(contents)),
    key: checked("key", key || cert, createPrivateKey),
  };
}

// What was given, and the environment for the rest.
export function settings({url, timeoutMs, token, tokenFile, tls = {}} = {}, environment = process.env) {
  const files = {
    ca: tls.ca || environment.KATHIKON_TLS_CA,
    cert: tls.cert || environment.KATHIKON_TLS_CERT,
    key: tls.key || environment.KATHIKON_TLS_KEY,
  };
  const given = url || environment.KATHIKON_URL;
  const nodes = given ? parseUrl(given) : parseNative(environment.KATHIKON_NODES || "127.0.0.1", Boolean(files.ca));
  const text = environment.KATHIKON_TIMEOUT;
  const usual = text ? parseDuration(text, "KATHIKON_TIMEOUT") : usualTimeoutMs;
  const isTested = () => !url && instead.nodes !== null;
  const found = {
    get nodes() {
      return isTested() ? instead.nodes : nodes;
    },
    timeoutMs: timeoutMs === undefined ? usual : numberOf(timeoutMs, "timeoutMs", {endless: true}),
    tls: nodes.some((node) => node.tls) ? readTls(files) : undefined,
  };
  const secret = secretOf({token, tokenFile}, environment);
  // Not enumerable, so that who prints a client does not print it.
  Object.defineProperty(found, "secret", {get: () => (isTested() ? {} : secret)});
  whoIs(found); // so that who gives it hears what is wrong
  return found;
}

// The header that says who the client is.
export function whoIs({secret}) {
  try {
    return authorization(fs, secret);
  } catch (error) {
    throw new Invalid(error.message, {field: "token"});
  }
}
