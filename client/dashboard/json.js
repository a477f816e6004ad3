// Formats JSON payloads. It works on tokens instead of parsed values, so large numbers such as 1970670598291982290 keep all their
// digits.

const TOKENS = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s"{}[\],:]+/g;
const SHORT = 60; // An array or object of up to this many characters stays on one line.
const MARGINS_MAX = 4e6; // Limit on the total indentation, in characters, so that a huge payload cannot freeze the page.

export function indent(text) {
  const tokens = text.match(TOKENS);
  let at = 0;
  let margins = 0;

  // Formats the value that starts at the current token. `margin` is the indentation of its continuation lines.
  function value(margin) {
    const open = tokens[at++];
    if (open !== "{" && open !== "[") return open;
    const items = [];
    const inner = margin + "  ";
    while (tokens[at] !== "}" && tokens[at] !== "]") {
      if (tokens[at] === ",") at++;
      margins += inner.length;
      if (margins > MARGINS_MAX) throw new RangeError("too deep");
      const key = open === "{" ? tokens[at] + ": " : "";
      if (key) at += 2;
      items.push(key + value(inner));
    }
    const close = tokens[at++];
    const line = open + items.join(", ") + close;
    return line.length <= SHORT && !line.includes("\n") ? line : `${open}\n${inner}${items.join(",\n" + inner)}\n${margin}${close}`;
  }
  try {
    JSON.parse(text);
    return value("");
  } catch {
    return text; // The text is not JSON, or is nested too deeply.
  }
}
