// Detects problems from the node's data. The functions do no I/O. The rules mirror deploy/monitoring/alerts.yaml, and a test
// compares the two.
import {bytes, count, duration, many, span} from "./words.js";

const MINUTE = 60000;
const SAME_MS = 5000; // A start time that moves back by less than this between two responses is treated as unchanged.
export const DIVERGED = "This node is fenced off because its data differs from the majority's. Follow the runbook for a diverged node.";

// A rule has find(), which returns its problems, and these optional members:
//   severity       "warning" by default
//   for_ms         how long the problem must last before the alert fires; see severity_of()
//   warns_at_once  shows a warning even before for_ms has passed
//   has_gaps       keeps the start time of a problem that disappears for less than a minute
//   limit          the threshold
//   within_ms      the time window that the threshold applies to
export const rules = {
  KathikonNoLeader: {severity: "critical", for_ms: MINUTE / 2, find: no_leader},
  KathikonSpaceShort: {severity: "critical", limit: 1, find: ({metrics, cluster}, {limit}) => one(metrics, "space_short") >= limit &&
    {words: "New jobs are rejected because a disk is full." + fullest(cluster)}},
  KathikonCannotCommit: {severity: "critical", for_ms: MINUTE / 2, find: ({metrics}) =>
    all(metrics, "health").some(({labels}) => labels.state === "cannot_commit") &&
    {words: "The cluster cannot process jobs, because a majority of the voters is not storing new entries. Check their disks and the network."}},
  KathikonRoomShort: {severity: "critical", for_ms: MINUTE, limit: 0.9, find: room_short},
  KathikonPayloadsNearLimit: {severity: "critical", for_ms: MINUTE, limit: 0.9, find: payloads_near_limit},
  KathikonUsageHigh: {for_ms: MINUTE, warns_at_once: true, limit: 0.7, find: usage_high},
  KathikonTimedKeysHigh: {for_ms: MINUTE, warns_at_once: true, limit: 90, find: ({metrics}, {limit}) => one(metrics, "timed_keys_percent") > limit &&
    {words: `Timed unique keys take ${one(metrics, "timed_keys_percent")}% of their capacity. Above 100%, new jobs with such a key are rejected.`}},
  KathikonPinnedJobsEvicted: {severity: "critical", limit: 0, within_ms: 15 * MINUTE, find: (facts, {limit}, grown) =>
    grown("evicted_pinned_jobs_total").by > limit &&
    {words: `The nearly full cluster gave up ${many(grown("evicted_pinned_jobs_total").by, "pinned job")}.`}},
  KathikonHistoryShort: {for_ms: 15 * MINUTE, limit: 600, find: ({metrics}, {limit}) => all(metrics, "history_seconds")
    .filter(({value}) => value < limit).map(({value}) => ({words: `Finished jobs were evicted, so the history reaches back only ${span(value * 1000)}.`}))},
  KathikonConnectionsNearLimit: {severity: "critical", for_ms: MINUTE, limit: 0.9, find: connections_near_limit},
  KathikonPayloadsLost: {severity: "critical", limit: 0, within_ms: 15 * MINUTE, find: (facts, {limit}, grown) =>
    grown("payloads_lost_total").by > limit &&
    {words: "No reachable node has an intact copy of some job arguments. Follow the runbook for damaged payloads."}},
  KathikonPayloadsDamaged: {limit: 0, within_ms: 15 * MINUTE, find: (facts, {limit}, grown) => grown("payloads_damaged_total").by > limit &&
    {words: "This node found damaged job arguments on its disk. Check the disk."}},
  KathikonHttpNearLimit: {for_ms: 5 * MINUTE, limit: 0.9, find: ({metrics}, {limit}) =>
    ["http_connections", "http_long_polls"].some((name) => one(metrics, name) / one(metrics, name + "_max") > limit) &&
    {words: "This node is near its limit on HTTP connections or long polls. Add memory or nodes, and check the limit on open files."}},
  KathikonHttpLimitReached: {limit: 0, within_ms: 15 * MINUTE, find: (facts, {limit}, grown) =>
    grown("http_limit_reached_total", undefined, sum_of_series).by > limit &&
    {words: "This node's HTTP port has reached a limit. The node logs the remedy with event=http_limit."}},
  KathikonPayloadsUnwritten: {for_ms: 5 * MINUTE, limit: 67108864, find: ({metrics}, {limit}) => one(metrics, "payload_unwritten_bytes") > limit &&
    {words: `This node cannot write ${bytes(one(metrics, "payload_unwritten_bytes"))} of job arguments to its disk. Free disk space.`}},
  KathikonPayloadsFragmented: {for_ms: 15 * MINUTE, find: ({metrics}) =>
    one(metrics, "payload_allocated_bytes") - one(metrics, "payload_bytes") > one(metrics, "disk_free_bytes") &&
    {words: "This node's disk has less space left than the arguments of removed jobs take. Enlarge the disk, or run or delete the oldest jobs."}},
  KathikonNodeDown: {for_ms: 2 * MINUTE, warns_at_once: true, find: nodes_down},
  KathikonNodeDiverged: {severity: "critical", limit: 1, find: ({metrics}, {limit}) => one(metrics, "diverged") >= limit && {words: DIVERGED}},
  KathikonStatesDiffer: {severity: "critical", for_ms: MINUTE, limit: 1, find: ({metrics}, {limit}) => one(metrics, "state_differs") >= limit &&
    {words: "This node and another node hold different data. Follow the runbook for a diverged node."}},
  KathikonNotCompared: {limit: 600, find: ({metrics}, {limit}) => one(metrics, "state_uncompared_seconds") > limit &&
    {words: `This node has not compared its data with a voter for ${span(one(metrics, "state_uncompared_seconds") * 1000)}.`}},
  KathikonDiskStalled: {for_ms: MINUTE / 2, warns_at_once: true, limit: 5, find: ({metrics}, {limit}) => one(metrics, "disk_wait_seconds") > limit &&
    {words: `This node has been waiting for its disk for ${span(one(metrics, "disk_wait_seconds") * 1000)}. Do not stop another node.`}},
  KathikonNodeNotReady: {for_ms: 5 * MINUTE, find: not_ready},
  KathikonVoterUnavailable: {for_ms: 10 * MINUTE, limit: 0, find: voters_unavailable},
  KathikonDiskSoonFull: {for_ms: 10 * MINUTE, limit: 2e9, find: ({metrics}, {limit}) =>
    all(metrics, "disk_free_bytes").filter(({value}) => value < limit).map(({value}) => ({words: `This node has only ${bytes(value)} of free disk space.`}))},
  NoWorker: {find: unserved_queues}, // No alert matches this rule, because no metric has the workers' queues.
  KathikonJobsWait: {for_ms: 5 * MINUTE, limit: 600, find: jobs_wait},
  KathikonQueueNearLimit: {for_ms: MINUTE, limit: 0.9, find: queues_near_limit},
  KathikonJobsDiscarded: {limit: 0, within_ms: 15 * MINUTE, find: jobs_discarded},
  KathikonMessagesExpired: {limit: 0, within_ms: 15 * MINUTE, find: messages_expired},
  KathikonLeasesExpire: {for_ms: 10 * MINUTE, limit: 0.1, within_ms: 10 * MINUTE, find: leases_expire},
  KathikonManyElections: {limit: 3, within_ms: 15 * MINUTE, find: (facts, {limit}, grown) => grown("term").by > limit &&
    {words: `The leader has changed ${count(grown("term").by)} times in 15 min. Check for slow disks or packet loss.`}},
  KathikonOverloaded: {for_ms: 5 * MINUTE, limit: 0, find: ({metrics}, {limit}) => one(metrics, "admission_held_bytes") > limit &&
    {words: "Large requests arrive faster than the cluster can store them. Run fewer bulk producers, or use faster disks and links."}},
  KathikonSlowDisk: {for_ms: 10 * MINUTE, limit: 0.1, within_ms: 5 * MINUTE, find: slow_disk},
  KathikonNodeSpins: {for_ms: 5 * MINUTE, limit: 1000, within_ms: 5 * MINUTE, find: (facts, {limit}, grown) =>
    grown("idle_turns_total").by > limit * grown("idle_turns_total").in_ms / 1000 &&
    {words: "This node's event loop is using CPU time without doing any work. Restart the node."}},
  KathikonMemberBehind: {for_ms: 5 * MINUTE, limit: 10000, find: ({metrics}, {limit}) =>
    all(metrics, "member_lag_entries").filter(({value}) => value > limit).map(({labels: {member}, value}) => (
      {about: member, words: `Node ${member} is ${count(value)} log entries behind the leader.`}))},
  KathikonStandbyBehind: {for_ms: MINUTE, limit: 5, find: ({metrics}, {limit}) =>
    all(metrics, "member_lag_seconds").filter(({value}) => value > limit).map(({labels: {member}, value}) => (
      {about: member, words: `Node ${member} is ${span(value * 1000)} behind the leader.`}))},
  KathikonClocksApart: {for_ms: 5 * MINUTE, limit: 1, find: ({metrics}, {limit}) =>
    all(metrics, "member_clock_ahead_seconds").filter(({value}) => Math.abs(value) > limit).map(({labels: {member}, value}) => ({about: member,
      words: `This node's clock is ${span(Math.abs(value) * 1000)} ${value > 0 ? "behind" : "ahead of"} the clock of node ${member}.`}))},
  KathikonScheduleDeferred: {for_ms: 5 * MINUTE, limit: 0, within_ms: 10 * MINUTE, find: (facts, {limit}, grown) =>
    grown("schedules_deferred_total").by > limit && {fix: open("Schedules"),
      words: "A schedule cannot run because the leader has no data for its time zone. Install tzdata on the leader."}},
  KathikonTokenEnds: {limit: 604800, find: (facts, {limit}) => ends_within(facts, "token_end_time_seconds", limit) &&
    {fix: open("Users"), words: "An access token expires within a week."}},
  KathikonCertificateEnds: {limit: 1209600, find: (facts, {limit}) => ends_within(facts, "certificate_end_time_seconds", limit) &&
    {words: "This node's TLS certificate expires within 14 days. Replace the certificate and key files."}},
  KathikonCaEnds: {limit: 2592000, find: (facts, {limit}) => ends_within(facts, "ca_end_time_seconds", limit) &&
    {words: "The cluster's CA certificate expires within 30 days. Rotate the CA."}},
  KathikonUpgradeNotFinished: {severity: "info", for_ms: 7 * 24 * 60 * MINUTE, find: ({metrics, cluster}) =>
    one(metrics, "feature_level_possible") > cluster.level && {words: raise_text(metrics)}},
  // The remaining rules have no matching alert.
  ClusterClockAhead: {limit: 10, find: ({metrics}, {limit}) => one(metrics, "cluster_clock_ahead_seconds") > limit &&
    {words: `The cluster's clock is ${span(one(metrics, "cluster_clock_ahead_seconds") * 1000)} ahead of the nodes' clocks, so recurring and ` +
      "already scheduled jobs can run early. Check time synchronization. The gap shrinks by 90 minutes per day."}},
  UnknownTask: {has_gaps: true, find: unknown_tasks}, // A job has this cause only between two claims.
  DeadLetters: {find: dead_letters},
  Failing: {limit: 0.5, find: failing_workers},
  Slow: {find: slow_tasks},
  Held: {severity: "info", find: held_queues},
};
for (const name in rules) rules[name].severity = rules[name].severity || "warning";

// Alerts that cannot be evaluated with the data of a single node.
export const elsewhere = ["KathikonSeveralLeaders", "KathikonNoBackup", "KathikonNeverBackedUp", "KathikonBackupFailed", "KathikonRestartLoop",
  "KathikonUnknownTask"];

// Evaluates all rules and returns the problems, most severe first. `facts` is {now_ms, cluster, queues, unknown, history, metrics, tasks}.
// `past` is [{at_ms, metrics}] for the last 15 minutes, oldest first. `began` holds the start times by key, and is updated in
// place.
// A problem has `key`, `severity`, `words` (the message) and `since_ms`, and optionally:
//   is_older  true if the problem may have begun before since_ms
//   last_ms   the time of the latest occurrence
//   jobs      a filter for the affected jobs
//   command   {text, host}, a command to run and the machine to run it on
//   fix       the suggested button: {text, path, query} for a link, or {text, queue} to resume a queue
export function judge(facts, past, began) {
  const found = [];
  for (const name in rules) {
    const rule = rules[name];
    const first = past.find((look) => facts.now_ms - look.at_ms <= rule.within_ms);
    // Returns how much a metric has grown within the rule's window, or since the page was opened if that is shorter.
    const grown = (metric, le, read = one) => (first ?
      {by: read(facts.metrics, metric, le) - read(first.metrics, metric, le), in_ms: facts.now_ms - first.at_ms} : {by: 0, in_ms: 0});
    for (const problem of [rule.find(facts, rule, grown) || []].flat()) {
      const key = name + " " + (problem.about || "");
      const {since_ms, is_older} = start_of(problem, began[key], facts.now_ms, past.length === 0);
      began[key] = {since_ms, is_older, seen_ms: facts.now_ms, gap_ms: rule.has_gaps ? MINUTE : 0};
      found.push({fix: open("Cluster"), ...problem, words: name_node(problem.words, facts.cluster), key,
        severity: severity_of(rule, problem, facts.now_ms - since_ms), since_ms, is_older});
    }
  }
  for (const key in began) if (facts.now_ms - began[key].seen_ms > began[key].gap_ms) delete began[key];
  return found.sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
}

// Replaces a leading "This node" with the node's id, because the reader may not know which node serves the page. Later words can be a user's.
function name_node(words, {nodes}) {
  const self = nodes.find((node) => node.self);
  return self ? words.replace(/^This node\b/, `Node ${self.id}`) : words;
}

// Returns a sentence that names the node for which measure(node) is highest, or "" if no node has a value.
function suspect(nodes, measure, words) {
  const [worst] = nodes.filter((node) => Number.isFinite(measure(node))).sort((a, b) => measure(b) - measure(a));
  return worst ? ` Node ${worst.id} ${words}.` : "";
}

const fullest = ({nodes}) => suspect(nodes, (node) => -node.vitals?.disk_free_bytes, "has the least free disk space");

// Returns the entries of `began` whose problems were seen within the last minute.
export const recent = (began, now_ms) => Object.fromEntries(Object.entries(began).filter(([, {seen_ms}]) => now_ms - seen_ms < MINUTE));

// Returns {since_ms, is_older}. A start time never advances while its problem is watched, even if the oldest job or sample is gone.
function start_of({since_ms, is_older = false}, before, now_ms, is_first_look) {
  if (!since_ms) return before ?? {since_ms: now_ms, is_older: is_first_look};
  return before && now_ms - before.seen_ms < MINUTE && since_ms > before.since_ms - SAME_MS ? before : {since_ms, is_older};
}

const SEVERITIES = ["critical", "warning", "info"];

// Returns the severity of a problem. A warning is only informational until it has lasted for_ms, unless its rule warns at once.
// After for_ms, a problem that is marked with `escalates` becomes critical.
function severity_of(rule, problem, lasted_ms) {
  if (lasted_ms >= (rule.for_ms || 0)) return problem.escalates ? "critical" : rule.severity;
  return rule.severity === "warning" && !rule.warns_at_once ? "info" : rule.severity;
}

// Parses the response of GET /metrics into {name: [{labels, value}]}. Removes the "kathikon_" prefix from the names.
export function read_metrics(text) {
  const metrics = {};
  for (const [, name, inner, value] of text.matchAll(/^(?:kathikon_)?(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
    const labels = Object.fromEntries(Array.from((inner || "").matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g), (label) => label.slice(1)));
    (metrics[name] = metrics[name] || []).push({labels, value: Number(value)});
  }
  return metrics;
}

const all = (metrics, name) => metrics[name] || [];
export const one = (metrics, name, le) => (all(metrics, name).find(({labels}) => labels.le === le) || {value: 0}).value;

const sum_of_series = (metrics, name) => all(metrics, name).reduce((sum, {value}) => sum + value, 0);

const open = (page, query, path = [page.toLowerCase()]) => ({text: "View " + (path.length > 1 ? page : page.toLowerCase()), path, query});

// Describes who paused a queue and why, if that was recorded.
export const who_paused = ({pause}) => (pause && pause.by ? " by " + pause.by : "") + (pause && pause.reason ? `, “${pause.reason}”` : "");

// A hung node stays connected, but stops sending its statistics, which are due every 5 s.
const SILENT_MS = 8000;
export const is_hung = (node) => !node.self && node.connected && node.vitals?.age_ms > SILENT_MS;
export const is_up = (node) => node.self || (node.connected && !is_hung(node));
const is_emptied = (node) => node.state === "emptied";
export const is_led = ({groups}) => groups.some((group) => group.leader !== null);

function no_leader({cluster}) {
  if (is_led(cluster)) return [];
  if (cluster.nodes.some((node) => node.self && node.state === "left behind"))
    return {words: "This node is fenced off because a forced recovery created a new cluster. Connect to that cluster instead."};
  if (cluster.nodes.some((node) => node.self && node.state === "diverged")) return []; // The KathikonNodeDiverged rule reports this.
  const voters = cluster.nodes.filter((node) => node.role === "voter");
  if (voters.some(is_emptied) && 2 * voters.filter(is_emptied).length >= voters.length)
    return {words: "The cluster has no leader, because too many voters have lost their data. Follow the runbook for a lost majority."};
  const gone = cluster.nodes.filter((node) => !is_up(node)).map((node) => node.id);
  const last = gone.pop();
  const why = last === undefined ? "All nodes are reachable, so an election may be in progress." : gone.length === 0 ?
    `Node ${last} is unreachable. Restart it.` : `Nodes ${gone.join(", ")} and ${last} are unreachable. Restart them.`;
  return {words: "The cluster has no leader, so jobs cannot be enqueued, claimed or completed. " + why};
}

// Describes the coming raise of the feature level. Only the leader knows its time.
export function raise_text(metrics) {
  const left_s = one(metrics, "feature_level_raise_seconds");
  return `All nodes support feature level ${one(metrics, "feature_level_possible")}. ` + (left_s > 0 ?
    `The leader raises the level in ${span(left_s * 1000)}, and a rollback is then impossible.` :
    "Unless a node holds the level, the leader raises it within an hour, and a rollback is then impossible. Run kathikon cluster status for details.");
}

// The reasons for not being ready that no other rule reports, by the label of the metric kathikon_health.
const UNREADY = {
  leader_unreachable: "it cannot reach the leader", joining: "it is still joining the cluster", catching_up: "it has not caught up with the leader",
  old_level: "the cluster's feature level is too old for its release. Follow the upgrade runbook",
  cannot_forward: "it cannot forward requests to the leader's client port. Check the firewall", removed: "it was removed from the cluster",
  certificate_expired: "its certificate or its CA's certificate has expired",
  repairing: "it is repairing damaged job arguments. Keep all nodes running",
};

function not_ready({metrics}) {
  return all(metrics, "health").filter(({labels}) => labels.state in UNREADY)
    .map(({labels}) => ({words: `This node is not ready, because ${UNREADY[labels.state]}.`}));
}

// Reports the voters that are connected but slow or out of disk space. The KathikonNodeDown rule names the unreachable voters.
function voters_unavailable({metrics, cluster}, {limit}) {
  const stuck = one(metrics, "voters_unavailable") - cluster.nodes.filter((node) => node.role === "voter" && !is_up(node)).length;
  const slowest = suspect(cluster.nodes.filter(is_up), (node) => node.lag_ms || NaN, "lags the most");
  return stuck > limit && {words: `${many(stuck, "voter is", "voters are")} connected but too slow or out of disk space. Do not stop another node.` +
    (slowest || fullest(cluster))};
}

// Returns the command that starts a node installed from the Debian package.
export const start_command = ({peer_address}) => ({text: "sudo systemctl start kathikond", host: (peer_address || "").replace(/:\d+$/, "")});

function nodes_down({cluster, metrics, now_ms}) {
  if (!is_led(cluster)) return []; // The KathikonNoLeader rule already names the unreachable nodes.
  const voters = cluster.nodes.filter((node) => node.role === "voter");
  // Only the leader knows which connected voters are too slow or out of disk space.
  const spare = one(metrics, "is_leader") === 1 ? one(metrics, "voters_spare") :
    voters.filter((node) => is_up(node) && !is_emptied(node)).length - Math.floor(voters.length / 2) - 1;
  return cluster.nodes.filter((node) => !is_up(node)).map((node) => ({about: node.id, command: start_command(node),
    escalates: spare <= 0 && node.role === "voter", since_ms: node.vitals && now_ms - node.vitals.age_ms,
    words: `Node ${node.id} is ${is_hung(node) ? "not responding" : "unreachable"}. Restart it. ` +
      (spare > 0 ? `The cluster can tolerate ${many(spare, "more failure")}.` : "The cluster will stop if another voter fails.")}));
}

const of_limit = (metrics, name, limit) => all(metrics, name).filter(({labels}) => labels.limit === limit);

// Returns the share of a limit that eviction cannot free.
const needed_share = (metrics, limit) => (of_limit(metrics, "usage_needed", limit)[0]?.value ?? 0) / (of_limit(metrics, "usage_max", limit)[0]?.value || Infinity);

export const LIMITS = {state_max: "Memory", payload_max: "Arguments on disk", jobs: "Jobs", batches: "Batches", queues: "Queues", disk: "Disk"};
const KINDS = {cancelled: "cancelled jobs", pinned: "pinned jobs", unfinished: "unfinished jobs", ids: "ids of removed jobs",
  other: "schedules, sessions and users"};
export const kind_text = (kind) => KINDS[kind] || kind.replace("_", " ");

function usage_text(metrics, limit) {
  const [largest] = of_limit(metrics, "usage", limit).sort((a, b) => b.value - a.value);
  return `${LIMITS[limit]}: ${Math.floor(needed_share(metrics, limit) * 100)}% of the limit is needed` +
    (largest ? `, mostly by ${kind_text(largest.labels.kind)}.` : ".");
}

// Omits the limits that a critical rule already reports.
function usage_high({metrics}, {limit}) {
  const critical = {state_max: rules.KathikonRoomShort.limit, payload_max: rules.KathikonPayloadsNearLimit.limit};
  return Object.keys(LIMITS).filter((name) => needed_share(metrics, name) > limit && needed_share(metrics, name) <= (critical[name] ?? Infinity))
    .map((name) => ({about: name, words: usage_text(metrics, name)}));
}

function room_short({metrics}, {limit}) {
  return needed_share(metrics, "state_max") > limit && {words: usage_text(metrics, "state_max") + " At the limit, new jobs are rejected."};
}

function payloads_near_limit({metrics}, {limit}) {
  return needed_share(metrics, "payload_max") > limit &&
    {words: usage_text(metrics, "payload_max") + " At the limit, new jobs with large arguments are rejected."};
}

function connections_near_limit({metrics}, {limit}) {
  const share = one(metrics, "client_connections") / (one(metrics, "client_connections_max") || Infinity);
  return share > limit && {words: `This node uses ${Math.floor(share * 100)}% of its client connections. At the limit, new clients are rejected.`};
}

const MANY_ATTEMPTS = 20;

// Returns the failing tasks, or the failing queues for a user who cannot monitor all queues.
export const failing = ({workers, queues}) => (workers.length > 0 ? workers : queues || []).map((row) => ({...row, all: row.failed + row.completed}))
  .filter((row) => row.all >= MANY_ATTEMPTS && row.failed / row.all > rules.Failing.limit);

// Returns {since_ms, is_older} for the latest run of failures, which begins after the last gap of quiet_ms. is_older is true if the
// failures reach back to known_ms, the start of this node's history, so they may have begun earlier.
const QUIET_MS = 5 * MINUTE;
export function incident({from_ms, step_ms, failed, known_ms = from_ms}, quiet_ms = QUIET_MS) {
  let first = failed.findLastIndex((failures) => failures > 0);
  if (first < 0) return {};
  for (let i = first - 1; i >= 0 && (first - i) * step_ms <= quiet_ms + step_ms; i--) if (failed[i] > 0) first = i;
  return {since_ms: from_ms + first * step_ms, is_older: first === 0 && from_ms <= known_ms + step_ms};
}

// Reports the failing tasks. row.past is the task's history, if it has been loaded.
function failing_workers({history}) {
  return failing(history).map((row) => {
    const where = row.worker === undefined ? {queue: row.queue} : {worker: row.worker};
    return {about: row.worker || row.queue, fix: open("Errors", where), last_ms: row.error && row.error.at_ms, ...row.past && incident(row.past),
      words: `${row.worker ? "Task " + row.worker : "Queue " + row.queue} is failing: ${Math.round(100 * row.failed / row.all)}% of ` +
        `${count(row.all)} attempts failed in the last ` +
        span(history.recent_ms) + (row.error ? `. Latest error: “${row.error.reason}”.` : ".")};
  });
}

const fix_of = ({name, paused}) => (paused ? {text: "Resume " + name, queue: name} : open(name, null, ["queues", name]));
const waits_ms = (queue, now_ms) => (queue.oldest_available_ms ? now_ms - queue.oldest_available_ms : 0);
// Describes the waiting jobs. A due retry is also waiting, but the queue still counts it as retryable.
const waiting = ({counts}) => (counts.available === 0 ? "Retries are due" : many(counts.available, "job is waiting", "jobs are waiting"));
const waiting_jobs = ({name, counts}) => ({state: counts.available === 0 ? "retryable" : "available", queue: name});

// Limits a list of problems to SHOWN_MAX rows. The last row then summarizes the rest.
const SHOWN_MAX = 8;
const fold = (problems, query, words, page = "Queues") => (problems.length <= SHOWN_MAX ? problems : problems.slice(0, SHOWN_MAX - 1).concat({
  ...problems[SHOWN_MAX - 1], about: "", jobs: null, fix: open(page, query), words: `${count(problems.length - SHOWN_MAX + 1)} more ${page.toLowerCase()} ${words}`}));

export const is_unserved = (queue) => queue.cause === "no_worker";

// Returns a problem for each of the queues, with the cause that the node reports. The longest wait comes first.
const backlogs = (queues, now_ms) => queues.map((queue) => ({about: queue.name, since_ms: queue.oldest_available_ms,
  fix: fix_of(queue), jobs: waiting_jobs(queue),
  words: `Queue ${queue.name}: ${waiting(queue).toLowerCase()}, the oldest for ${span(waits_ms(queue, now_ms))}. ${queue.message || ""}`.trim(),
})).sort((a, b) => a.since_ms - b.since_ms);

function unserved_queues({now_ms, queues}) {
  return fold(backlogs(queues.filter((queue) => is_unserved(queue) && !queue.dead_letter), now_ms), {sort: "-Longest wait"}, "have waiting jobs and no worker.");
}

// Returns true for a dead-letter queue. The node marks one that has no worker, and the settings of `queues` name the others.
export const is_dead_letter_queue = (queue, queues) => Boolean(queue.dead_letter) || queues.some((source) => source.dead_letter_queue === queue.name);

// Returns the filter of the Errors page for the jobs that wait in a dead-letter queue.
export const dead_letter_errors = ({name, counts}) => ({queue: name, state: counts.available > 0 ? "available" : "retryable"});

function dead_letters({queues}) {
  const unserved = queues.filter((queue) => queue.oldest_available_ms && (queue.dead_letter || (queue.paused && is_dead_letter_queue(queue, queues))));
  return fold(unserved.map((queue) => ({about: queue.name, since_ms: queue.oldest_available_ms, jobs: waiting_jobs(queue),
    fix: open("Errors", dead_letter_errors(queue)),
    words: `Dead-letter queue ${queue.name}: ${waiting(queue).toLowerCase()}. Fix the errors, and redrive the jobs.`})), null, "have dead letters.");
}

function unknown_tasks({unknown = []}) {
  return fold(unknown.map(({queue, message, job}) => ({about: queue, words: `Queue ${queue} has jobs that cannot run. ${message}`,
    fix: job ? open("job", null, ["jobs", job]) : fix_of({name: queue})})), null, "have jobs with an unknown task.");
}

function jobs_wait({now_ms, queues}, {limit}) {
  const late = queues.filter((queue) => !queue.paused && !is_unserved(queue) && waits_ms(queue, now_ms) > limit * 1000);
  return fold(backlogs(late, now_ms), {sort: "-Longest wait"}, `have jobs waiting for more than ${span(limit * 1000)}.`);
}

function queues_near_limit({metrics}, {limit}) {
  const waiting_in = (name) => all(metrics, "jobs").filter(({labels}) => labels.queue === name &&
    ["scheduled", "available", "retryable"].includes(labels.state)).reduce((sum, {value}) => sum + value, 0);
  const found = all(metrics, "queue_waiting_max").filter(({labels, value}) => waiting_in(labels.queue) / value > limit)
    .map(({labels: {queue}, value}) => ({about: queue, fix: fix_of({name: queue}),
      words: `Queue ${queue} has ${many(waiting_in(queue), "waiting job")}, and rejects new jobs at its limit of ${count(value)}.`}));
  return fold(found, null, "are near their limits on waiting jobs.");
}

// Lists the paused queues. Pausing is intentional, but a paused queue is easy to forget.
function held_queues({now_ms, queues}) {
  const held = queues.filter((queue) => queue.paused).map((queue) => ({about: queue.name, is_wanted: true, fix: fix_of(queue), jobs: waiting_jobs(queue),
    since_ms: queue.pause && queue.pause.since_at_ms, words: `Queue ${queue.name} is paused${who_paused(queue)}. ` + (queue.oldest_available_ms ?
      `${waiting(queue)}, the oldest for ${span(waits_ms(queue, now_ms))}.` : "No jobs are waiting.")}));
  return fold(held, {paused: "yes"}, "are paused.");
}

export const slowdown_text = ({worker, slow_ms, usual_ms}) =>
  `Task ${worker} has become slow: a run now takes ${duration(slow_ms)} instead of the usual ${duration(usual_ms)}.`;

// The node decides which tasks are slow.
function slow_tasks({tasks = []}) {
  return fold(tasks.filter((task) => task.slow_ms).map((task) => ({about: task.worker, words: slowdown_text(task),
    fix: open("task", null, ["tasks", task.worker])})), null, "have become slow.", "Tasks");
}

function jobs_discarded({history}, {limit, within_ms}) {
  const failed = history.discarded.slice(-within_ms / history.step_ms).reduce((sum, step) => sum + step, 0);
  return failed > limit && {fix: open("Errors", {state: "discarded"}), ...incident({...history, failed: history.discarded}, within_ms),
    words: `${many(failed, "job was", "jobs were")} discarded in the last ${span(within_ms)}.`};
}

function messages_expired({metrics}, {limit}, grown) {
  const found = all(metrics, "queue_expired_messages").filter(({value}) => value > limit).map(({labels: {queue}, value}) => ({
    about: queue, fix: open("Jobs", {queue, state: "cancelled"}),
    words: `${many(value, "SQS message")} expired${queue ? ` in queue ${queue}` : ""}. Raise MessageRetentionPeriod, and retry the cancelled jobs.`}));
  if (found.length === 0 && grown("messages_expired_total").by > limit && grown("evicted_jobs_total").by > 0)
    return {words: "SQS messages expired, and may have been evicted since. Raise MessageRetentionPeriod."};
  return fold(found, null, "have expired SQS messages.");
}

function leases_expire(facts, {limit}, grown) {
  const {by, in_ms} = grown("leases_expired_total");
  return in_ms >= MINUTE && by / (in_ms / 1000) > limit && {fix: open("Workers"),
    words: `${many(by, "lease")} expired in ${span(in_ms)}. Workers may be crashing, hanging, or running longer than their leases.`};
}

// Reports a slow disk if the 99th percentile of log writes is above the limit, which is in seconds.
function slow_disk({metrics}, {limit}, grown) {
  const by = (le) => grown("log_write_seconds_bucket", le).by;
  const bucket = all(metrics, "log_write_seconds_bucket").find(({labels}) => by(labels.le) >= 0.99 * by("+Inf"));
  return by("+Inf") >= 100 && Number(bucket.labels.le.replace("+Inf", "Infinity")) > limit &&
    {words: "This node's disk is slow: more than 1% of log writes take over 100 ms, which delays requests."};
}

// Returns true if the metric `name` holds a Unix time that is less than `limit_s` seconds away.
function ends_within({metrics, now_ms}, name, limit_s) {
  const end_s = one(metrics, name);
  return end_s > 0 && end_s - now_ms / 1000 < limit_s;
}
