// Hash-based routing, as in "#/jobs?state=discarded&queue=mail". Every view has a URL, and its query uses the API's parameter names.
// Browsers do not send the hash, so it never appears in a server log.

// Encodes path segments and a query. Omits empty parameters.
export function write(path, query) {
  const words = new URLSearchParams();
  for (const name in query) {
    if (query[name] !== undefined && query[name] !== null && query[name] !== "") words.set(name, query[name]);
  }
  const text = String(words);
  return path.map(encodeURIComponent).join("/") + (text ? "?" + text : "");
}

export const link = (path, query) => "#/" + write(path, query);

// Parses the hash into an object such as {path: ["jobs"], query: {state: "discarded"}}.
export function place(hash = location.hash) {
  const [path, query] = hash.replace(/^#\/?/, "").split("?");
  const decode = (part) => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  };
  return {
    path: path.split("/").filter((part) => part).map(decode),
    query: Object.fromEntries(new URLSearchParams(query || "")),
  };
}

export function go(path, query) {
  location.hash = link(path, query);
}

// Changes the current page's query without adding a browser history entry, so that typing in a filter does not fill the history.
export function refine(changes) {
  const {path, query} = place();
  history.replaceState(null, "", link(path, {...query, ...changes}));
  window.dispatchEvent(new HashChangeEvent("hashchange"));
}
