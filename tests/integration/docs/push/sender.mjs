// Usage: sender.mjs URL SECRET OTHER_SECRET. Checks an endpoint's responses to requests that the reference library has signed.
import assert from "node:assert/strict";
import {argv} from "node:process";
import test from "node:test";
import {Webhook} from "standardwebhooks";

const [url, secret, other] = argv.slice(2);
const ping = '{"ping":true}';

function sign(body, secrets, ageSeconds = 0) {
  const time = Math.floor(Date.now() / 1000) - ageSeconds;
  const signatures = secrets.map((each) => new Webhook(each).sign("1", new Date(time * 1000), body));
  return {"webhook-id": "1", "webhook-timestamp": time, "webhook-signature": signatures.join(" ")};
}

for (const [name, status, body, headers = sign(body, [secret])] of [
  ["the first secret", 204, ping, sign(ping, [secret, other])],
  ["the second secret", 204, ping, sign(ping, [other, secret])],
  ["a wrong secret", 401, ping, sign(ping, [other])],
  ["an old signature", 401, ping, sign(ping, [secret], 600)],
  ["a changed body", 401, "{}", sign(ping, [secret])],
  ["no signature", 401, ping, {}],
  ["an unknown task", 500, '{"worker":"unknown"}'],
]) {
  test(name, async () => {
    const response = await fetch(url, {method: "POST", body, headers});
    assert.deepEqual([response.status, response.headers.has("Kathikon-Handled")], [status, status === 204]);
  });
}
