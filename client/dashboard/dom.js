// A minimal virtual DOM. el() describes elements, and draw() applies only the differences, which preserves focus, selection, scroll
// position and typed input. Strings always become text nodes and are never parsed as HTML.

const SVG = "http://www.w3.org/2000/svg";
const ANSI = new RegExp(String.fromCharCode(27) + "\\[[0-?]*[@-~]", "g"); // A terminal's control sequence, such as a color.
const drawn = new WeakMap(); // Maps each element to its latest description.

// Describes an element, as in el("td.n", {key: job.id, onclick: open}, "text", el(...)). Classes follow the tag name after dots. The
// properties are optional. Children that are false, null or undefined are skipped. `key` identifies an element when its siblings are
// reordered. A property that starts with "on" is an event listener.
export function el(name, ...inner) {
  const [kind, ...classes] = name.split(".");
  const has_props = inner[0] && inner[0].constructor === Object && !inner[0].children;
  const props = {class: classes.join(" ") || undefined, ...has_props && inner.shift()};
  const children = inner.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false)
    .map((child) => (typeof child === "string" ? child.replace(ANSI, "") : child));
  return {name: kind, props, children};
}

function set(node, name, value) {
  if (name.startsWith("on")) node[name] = value || null;
  else if (name === "value" || name === "checked" || name === "indeterminate" || name === "open") node[name] = value;
  else if (value === undefined || value === null || value === false) node.removeAttribute(name);
  else node.setAttribute(name, value === true ? "" : value);
}

// Updates an element. Sets a property only if its description changed, so that user input is not overwritten.
function follow(node, wanted) {
  const before = drawn.get(node);
  const props = before ? before.props : {};
  drawn.set(node, wanted);
  for (const name in props) if (!(name in wanted.props)) set(node, name, undefined);
  draw(node, ...wanted.children); // Children come first, because a <select> needs its options before its value.
  for (const name in wanted.props) {
    if (name !== "key" && wanted.props[name] !== props[name]) set(node, name, wanted.props[name]);
  }
  if (!before && wanted.props.oncreate) wanted.props.oncreate(node);
}

function make(wanted, parent) {
  if (typeof wanted !== "object") return document.createTextNode(wanted);
  const isSvg = wanted.name === "svg" || (parent.namespaceURI === SVG && parent.localName !== "foreignObject");
  return isSvg ? document.createElementNS(SVG, wanted.name) : document.createElement(wanted.name);
}

function fits(node, wanted) {
  if (typeof wanted !== "object") return node.nodeType === Node.TEXT_NODE;
  const before = drawn.get(node);
  return before !== undefined && before.name === wanted.name && before.props.key === wanted.props.key;
}

// Updates the children of `parent` to match the descriptions.
export function draw(parent, ...wanted) {
  const free = Array.from(parent.childNodes);
  const keyed = new Map();
  for (const node of free) {
    const before = drawn.get(node);
    if (before && before.props.key !== undefined) keyed.set(before.props.key, node);
  }
  let next = 0;
  const nodes = wanted.map((item) => {
    const key = typeof item === "object" ? item.props.key : undefined;
    let node = key === undefined ? undefined : keyed.get(key);
    if (key === undefined) {
      while (next < free.length && keyed.has((drawn.get(free[next]) || {props: {}}).props.key)) next++;
      if (next < free.length) node = free[next++];
    }
    return node && fits(node, item) ? node : make(item, parent);
  });
  const kept = new Set(nodes);
  for (const node of free) if (!kept.has(node)) node.remove();
  let at = parent.firstChild;
  nodes.forEach((node, i) => {
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
    if (typeof wanted[i] === "object") follow(node, wanted[i]);
    else if (node.data !== String(wanted[i])) node.data = wanted[i];
  });
}
