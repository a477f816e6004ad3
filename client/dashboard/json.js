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
  } catch (error) {
    return text; // The text is not JSON, or is nested too deeply.
  }
}

// Keys that Active Job adds to a serialized hash for its own use.
const ACTIVE_JOB_KEYS = /^"_aj_(symbol_keys|ruby2_keywords|hash_with_indifferent_access)"$/;
// Serializers whose value can be understood without the name of its type.
const PLAIN_SERIALIZERS = /^"ActiveJob::Serializers::(Symbol|Module|BigDecimal|Date|DateTime|Time|TimeWithZone)Serializer"$/;

// Returns the arguments of a Rails job as one line of JSON, or null if `text` is not an Active Job envelope.
// Drops Active Job's internal keys, shows a record as its GlobalID, and shows a symbol, date or time as its value.
export function active_job_arguments(text) {
  let tokens;
  let at = 0;

  // Returns the text of the value that starts at the current token. For the envelope, returns the text of its arguments.
  function value(is_envelope) {
    const open = tokens[at++];
    if (open !== "{" && open !== "[") return open;
    const items = [];
    while (tokens[at] !== "}" && tokens[at] !== "]") {
      if (tokens[at] === ",") at++;
      const key = open === "{" ? tokens[at] : "";
      if (key) at += 2;
      const inner = value(false);
      if (is_envelope && key === '"arguments"') return inner;
      if (!ACTIVE_JOB_KEYS.test(key)) items.push([key, inner]);
    }
    const close = tokens[at++];
    if (is_envelope) return null;
    if (items.length === 1 && items[0][0] === '"_aj_globalid"') return items[0][1];
    const fields = new Map(items);
    if (PLAIN_SERIALIZERS.test(fields.get('"_aj_serialized"')) && fields.has('"value"')) return fields.get('"value"');
    return open + items.map(([key, inner]) => (key ? `${key}: ${inner}` : inner)).join(", ") + close;
  }
  try {
    const envelope = JSON.parse(text);
    if (typeof envelope.job_class !== "string" || !Array.isArray(envelope.arguments)) return null;
    tokens = text.match(TOKENS);
    return value(true);
  } catch (error) {
    return null; // The text is not a JSON object, or is nested too deeply.
  }
}
