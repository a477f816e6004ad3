// Host name resolution that tolerates a hanging DNS server. A lookup cannot be cancelled and occupies a thread of
// Node.js's small pool, so each name has at most one lookup at a time.
import dns from "node:dns";
import {isIP} from "node:net";

const slowMs = 100; // after this long, a connection uses the name's last known addresses
// By host name:
// - known: the addresses from its last successful lookup.
// - waiting: the callbacks of its pending lookup.
// - rejections: by IP address, the other cluster that the address last named.
// - confirmed: the rejections whose address a later lookup returned.
const names = new Map();

function entryOf(host) {
  if (!names.has(host)) names.set(host, {known: null, waiting: null, rejections: new Map(), confirmed: new Map()});
  return names.get(host);
}

// Takes the addresses that another process has found, if this process knows none.
export function seed(host, addresses) {
  if (addresses && !lastKnown(host)) entryOf(host).known = addresses;
}

// Returns the addresses from the name's last successful lookup, if there was one.
export const lastKnown = (host) => names.get(host)?.known;

// Returns whether the host is a name that has several addresses, or that has not been resolved yet. One IPv4 and one
// IPv6 address count as one, because they usually belong to the same machine.
export function mayHaveSeveralAddresses(host) {
  const known = lastKnown(host);
  if (!known) return !isIP(host);
  return known.some((one) => known.some((other) => one.family === other.family && one.address !== other.address));
}

// Records that another cluster responded at the IP address, and returns whether the host really leads there. The
// address may be outdated, so a lookup must have returned it again since it first named that cluster.
export function confirmRejection(host, address, cluster) {
  if (isIP(host)) return true;
  const {rejections, confirmed} = names.get(host);
  rejections.set(address, cluster);
  return confirmed.get(address) === cluster;
}

function remember(name, addresses) {
  name.known = addresses;
  name.confirmed = new Map([...name.rejections].filter(([rejected]) => addresses.some(({address}) => address === rejected)));
  name.rejections = new Map(name.confirmed);
}

// Resolves a name as the `lookup` option of net.connect() requires. If the lookup is slow or fails, returns the last
// known addresses. Another cluster may have taken those over, so only a caller that `knowsCluster` gets them. The list
// starts after `failedAddress` if it has that address. Aborting `signal` drops the callback.
export function lookup(host, {all, hints}, callback, {signal, failedAddress, knowsCluster}) {
  const name = entryOf(host);
  const canFallBack = knowsCluster && name.known !== null;
  const isPending = name.waiting !== null;
  const waiting = (name.waiting ||= new Set());
  const forget = () => {
    clearTimeout(timer);
    waiting.delete(answer);
  };
  const answer = (error) => {
    forget();
    if (error && !canFallBack) return callback(error);
    const first = name.known.findIndex(({address}) => address === failedAddress) + 1;
    const addresses = [...name.known.slice(first), ...name.known.slice(0, first)];
    return all ? callback(null, addresses) : callback(null, addresses[0].address, addresses[0].family);
  };
  const timer = canFallBack ? setTimeout(answer, slowMs) : undefined;
  waiting.add(answer);
  signal.addEventListener("abort", forget);
  if (isPending) return;
  dns.lookup(host, {all: true, hints}, (error, addresses) => {
    if (!error) remember(name, addresses);
    name.waiting = null;
    for (const one of waiting) one(error);
  });
}
