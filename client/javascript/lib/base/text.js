// The text of settings, which the node, the CLI and all packages read alike. Errors never show a value, which may be a secret.
import {existsSync} from "node:fs";
import process from "node:process";
import {Invalid} from "../errors.js";

const padding = /^[ \t-\r]+|[ \t-\r]+$/g;
const strayCharacters = {
  "typographic quote": /[\u00ab\u00bb\u2018-\u201f\u2039\u203a\u300c-\u300f]/,
  "invisible character": /[\u0080-\u00a0\u00ad\u1680\u180e\u2000-\u200f\u2028-\u202f\u205f-\u206f\u3000\ufeff]/,
};

/**
 * Returns the text without a byte order mark, surrounding ASCII whitespace and one pair of ASCII quotes.
 * @param {string} text
 * @returns {string}
 */
export function trimSetting(text) {
  return text.replace(/^\ufeff/, "").replace(padding, "").replace(/^(["'])(.*)\1$/s, "$2").replace(padding, "");
}

/**
 * Returns a trimmed setting. Throws Invalid if it is not UTF-8, or starts or ends with a typographic quote or an invisible character.
 * @param {string} name The setting's name, for the error.
 * @param {string} text The decoded text, in which U+FFFD stands for invalid bytes.
 * @returns {string}
 */
export function cleanSetting(name, text) {
  const invalid = (/** @type {string} */ why) => new Invalid(`${name} ${why}`, /** @type {object} */ ({field: name}));
  if (text.includes("\0")) throw invalid("contains a zero byte, as UTF-16 text does; save it as UTF-8");
  if (text.includes("\ufffd")) throw invalid("is not valid UTF-8");
  const value = trimSetting(text);
  for (const [edge, character] of [["starts", value.slice(0, 1)], ["ends", value.slice(-1)]]) {
    for (const [kind, pattern] of Object.entries(strayCharacters)) {
      if (!pattern.test(character)) continue;
      throw invalid(`${edge} with the ${kind} U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}; remove it`);
    }
  }
  return value;
}

/**
 * Returns the setting in an environment variable, or undefined if it is unset or blank. Throws as cleanSetting() does.
 * @param {string} name
 * @param {Record<string, string | undefined>} [environment]
 * @returns {string | undefined}
 */
export function variable(name, environment = process.env) {
  const text = cleanSetting(name, environment[name] || "");
  // systemd and Docker keep an environment file's trailing comment in the value.
  if (!text.includes("#") || existsSync(text)) return text || undefined;
  throw new Invalid(`${name} has a trailing comment; put the comment on a separate line`, /** @type {object} */ ({field: name}));
}
