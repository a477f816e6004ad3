// Tests which Node.js options the helper processes inherit.
import assert from "node:assert/strict";
import {test} from "node:test";
import {handlerOptions, networkOptions} from "../lib/watchdog/node_options.js";

for (const separator of ["=", " "]) {
  const words = (text) => text.replace(/=/g, separator).split(" ");
  const given = words("--watch-path=src --import=tsx --inspect-port=9230 --dns_result_order=ipv4first --input-type=module --test-reporter=tap --use-openssl-ca -p 1");

  test(`a value after "${separator}" stays with its option`, () => {
    assert.deepEqual(handlerOptions(given), words("--import=tsx --dns_result_order=ipv4first --use-openssl-ca"));
    assert.deepEqual(networkOptions(given), words("--dns_result_order=ipv4first --use-openssl-ca"));
  });
}
