// Connection settings, from options or the environment.
import process from "node:process";
import {Invalid} from "../errors.js";
import {checkNames, wrongType} from "./options.js";
import {authHeader, secretOf} from "./secret.js";
import {shared} from "./shared.js";
import {cleanSetting, variable} from "./text.js";
import {Certificates} from "./tls.js";
import {addressOf, numberOf} from "./typed.js";

const clientPort = 7600;
export const httpPortOffset = 80; // the default HTTP port is the client port plus this offset
const usualTimeoutMs = 10000; // longer than a failover, shorter than the typical 30 s timeout of a web server
const units = {ms: 1, s: 1000, sec: 1000, m: 60000, min: 60000, h: 3600000, d: 86400000, w: 604800000};

// Parses a duration in the CLI's format, such as `30s`, `500ms` or `2m`, and returns milliseconds.
function parseDuration(text, name) {
  const found = /^(\d+)\s*(ms|s|sec|m|min|h|d|w)$/.exec(text);
  if (!found) throw new Invalid(`${name}: expected a number with a unit (ms, s, m, h or d), such as 30s, not ${JSON.stringify(text)}`, {field: name});
  return Number(found[1]) * units[found[2]];
}

// Parses a list such as `http://a:7680,http://b:7680`. An address without a scheme defaults to HTTP and `port`.
export function parseUrl(text, port = clientPort + httpPortOffset) {
  const parts = text.split(/[\s,;]+/).filter(Boolean);
  if (parts.length === 0) throw new Invalid("the URL contains no node address", {field: "url"});
  return parts.map((part) => {
    const bare = !part.includes("://");
    const url = URL.parse(bare ? `http://${part}` : part);
    const tls = url?.protocol === "https:";
    if (!url || !(tls || url.protocol === "http:") || url.pathname !== "/" || url.search || url.username) {
      const shown = part.slice(part.lastIndexOf("@") + 1); // Keeps a password out of the message.
      throw new Invalid(`${shown} is not a valid node address (example: http://queue1:7680)`, {field: "url"});
    }
    const usual = bare ? port : tls ? 443 : 80;
    // URL omits a port that is the scheme's default.
    const given = url.port || (/:0*80\/?$/.test(part) ? 80 : usual);
    return {host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(given), tls};
  });
}

// Parses KATHIKON_NODES, which lists client ports, and returns the nodes' HTTP addresses.
function parseNative(text, tls) {
  const nodes = parseUrl(text, clientPort).map(({host, port}) => ({host, port: port + httpPortOffset, tls, clientPort: port}));
  if (nodes.every((node) => node.port < 65536)) return nodes;
  throw new Invalid("KATHIKON_NODES: the HTTP port (client port + 80) exceeds 65535; set KATHIKON_URL to the nodes' HTTP addresses", {field: "url"});
}

// Builds the settings from the options, falling back to the environment.
export function settings(options = {}, environment = process.env) {
  const {url, timeoutMs, token, tokenFile} = checkNames(options, ["url", "timeoutMs", "token", "tokenFile", "tls", "spool"], "client");
  const tls = checkNames(options.tls, ["ca", "cert", "key"], "TLS");
  const files = {
    ca: tls.ca || variable("KATHIKON_TLS_CA", environment),
    cert: tls.cert || variable("KATHIKON_TLS_CERT", environment),
    key: tls.key || variable("KATHIKON_TLS_KEY", environment),
  };
  if (url && !url.replace) throw wrongType("url", "a string of comma-separated addresses", url);
  const given = url ? cleanSetting("url", url) : variable("KATHIKON_URL", environment);
  const nodes = url || given ? parseUrl(given) : parseNative(variable("KATHIKON_NODES", environment) || "127.0.0.1", Boolean(files.ca));
  const text = timeoutMs === undefined && variable("KATHIKON_TIMEOUT", environment);
  const usual = text ? parseDuration(text, "KATHIKON_TIMEOUT") : usualTimeoutMs;
  // defineJob() sets isNamedByTask. Such a client keeps the URL of a test node, so that a test can use several clusters.
  const isTestNode = (node) => shared.testAddresses.includes(addressOf(node));
  const isTested = () => Boolean(shared.testNodes) && (!url || (found.isNamedByTask && !nodes.some(isTestNode)));
  const found = {
    get nodes() {
      return isTested() ? shared.testNodes : nodes;
    },
    timeoutMs: timeoutMs === undefined ? usual : numberOf(timeoutMs, "timeoutMs", {endless: true}),
    tls: nodes.some((node) => node.tls) ? new Certificates(files) : undefined,
  };
  const secret = secretOf({token, tokenFile}, environment);
  // The property is not enumerable, so logging a client does not reveal its access token.
  Object.defineProperty(found, "secret", {get: () => (isTested() ? {} : secret)});
  authHeader(found); // report an invalid token right away
  return found;
}
