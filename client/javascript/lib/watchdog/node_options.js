// Selects the Node.js options that helper processes inherit.

/**
 * Returns the options whose names pass a test, with their values. A value follows either `=` or its option, and Node.js
 * rejects a separate value that starts with a hyphen. In a name, an underscore means the same as a hyphen.
 * @param {string[]} words
 * @param {(name: string) => boolean} isWanted
 */
function select(words, isWanted) {
  let isKept = false;
  return words.filter((word) => {
    const option = /^"?(-[\w.-]+)/.exec(word);
    if (option) isKept = isWanted(option[1].replace(/_/g, "-"));
    return isKept;
  });
}

/**
 * Returns the options that decide how the worker reaches and verifies the nodes, which the watchdog needs too.
 * @param {string[]} words
 */
export const networkOptions = (words) => select(words, (name) => /^--(use-\w+-ca|use-env-proxy|openssl-.+|tls-.+|dns-result-order)$/.test(name));

/**
 * Returns the options for a handler's process: all except those for inline scripts, debugging, tests and watch mode.
 * @param {string[]} words
 */
export const handlerOptions = (words) => select(words, (name) => !/^(-e|-p|-pe|--eval|--print|--input-type|--(inspect|test|watch).*)$/.test(name));
