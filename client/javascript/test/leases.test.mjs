// Tests `leases` with the table of events and actions that all packages share.
import assert from "node:assert/strict";
import {readFileSync} from "node:fs";
import {test} from "node:test";
import {Claims} from "../lib/worker/claims.js";
import {Leases} from "../lib/worker/leases.js";

const rows = JSON.parse(readFileSync(new URL("../../../tests/integration/workers/leases.json", import.meta.url), "utf8"));

const events = {
  hold: (leases, {token, lease_ms: leaseMs, at}) => leases.hold({token, leaseMs}, at, at),
  end: (leases, {token}) => void (leases.held.get(token).ended = true),
  forget: (leases, {token, stored, at}) => leases.forget(token, stored, at),
  heartbeat(leases, {jobs, cancelled = [], at, last_claim: last, open_claims: open = []}) {
    const claims = Object.assign(new Claims(), {last, open: open.map((number) => ({number}))});
    return leases.heartbeat(jobs.map((token) => ({token, cancel_requested: cancelled.includes(token)})), at, claims);
  },
  check: (leases, {at}) => leases.check(at),
  lose_session: (leases) => leases.loseSession(),
};

for (const {name, steps} of rows) {
  test(name, () => {
    const leases = new Leases();
    for (const step of steps) {
      const actions = (events[step.event](leases, step) || []).map(([verb, job, why]) => [verb, job?.token, why].filter(Boolean).join(" "));
      assert.deepEqual(actions.sort(), step.actions || [], JSON.stringify(step));
    }
  });
}
