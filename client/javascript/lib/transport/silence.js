// Hedged health checks, which find a working node while a request waits for a silent one.
//
// The request itself is never sent to two nodes at once. That would double the load of a slow cluster, and the second
// copy could report "exists" for a job that the first copy has just created.

const quietMs = 250; // check a node that owes a response and has been silent for this long
const quietPollMs = 1000; // the same during a long poll
const staggerMs = 250; // the delay before checking one more node, as in Happy Eyeballs (RFC 8305)
const checkMs = 2000; // timeout of one check

// Checks the endpoints in order, with overlapping checks. Resolves to the first one that responds, or to null.
function firstToRespond(endpoints, headers) {
  const over = new AbortController();
  const {promise: found, resolve} = Promise.withResolvers();
  let timer, started = 0, failed = 0;
  const checkNext = async () => {
    clearTimeout(timer);
    if (started === endpoints.length) return;
    const endpoint = endpoints[started++];
    timer = setTimeout(checkNext, staggerMs);
    const {status} = await endpoint.send({method: "GET", target: "/healthz", headers}, {ms: checkMs}, over.signal).catch(() => ({}));
    if (over.signal.aborted) return;
    if (status === 200) resolve(endpoint);
    else if (++failed === endpoints.length) resolve(null);
    else checkNext();
  };
  checkNext();
  return found.finally(() => {
    clearTimeout(timer);
    over.abort();
  });
}

export class Scouts {
  // headers(): returns the headers for a check.
  constructor(endpoints, headers) {
    Object.assign(this, {endpoints, headers, searches: new Map()}); // by silent endpoint: the pending search
  }

  // Watches the endpoint while a request waits for it. Calls leave(other) if the endpoint is silent and another one
  // responds. Returns a function that stops watching.
  watch(endpoint, isLongPoll, leave) {
    const allowedMs = isLongPoll ? quietPollMs : quietMs;
    let isOver = false;
    const check = async () => {
      const heardMsAgo = performance.now() - endpoint.heardAt;
      const other = heardMsAgo >= allowedMs && (await this._search(endpoint));
      if (isOver) return;
      if (other) leave(other);
      else timer = setTimeout(check, heardMsAgo < allowedMs ? Math.ceil(allowedMs - heardMsAgo) : allowedMs);
    };
    let timer = setTimeout(check, allowedMs);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }

  // Resolves to an endpoint that responds while `silent` does not, or to null. Concurrent requests share the search.
  _search(silent) {
    if (this.searches.has(silent)) return this.searches.get(silent);
    const {endpoints} = this;
    const {heardAt} = silent;
    const at = endpoints.indexOf(silent);
    const search = firstToRespond([...endpoints.slice(at), ...endpoints.slice(0, at)], this.headers()).then((found) => {
      this.searches.delete(silent);
      return silent.heardAt === heardAt ? found : null;
    });
    this.searches.set(silent, search);
    return search;
  }
}
