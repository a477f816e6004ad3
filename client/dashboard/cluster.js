// The Cluster page, with a card for each node and the membership operations.
import {act, ask, bar, button, bytes, complain, count, done, drop, el, facts, get, lead_in, many, may, note, now, save, section,
  send, sign, site, span, table, tag, under} from "./kit.js";
import {DIVERGED, LIMITS, is_hung, is_up, kind_text, one, raise_text, start_command} from "./problems.js";

const ROLES = {voter: "voter", standby: "standby", joining: "catching up"};

function add() {
  ask({
    title: "Add a node", button: "Add",
    body: () => el("p", "First start the new node with ", el("code", "join = yes"), ". The node becomes a voter once it has caught up."),
    fields: [{name: "id", label: "Node id (node_id)", props: {inputmode: "numeric"}}, {name: "address", label: "Peer address (listen_peer)", props: {placeholder: "10.0.0.4:7700"}}],
    ready: (values) => /^\d+$/.test(values.id) && values.address !== "",
    submit: (values) => send("PUT", ["nodes", values.id], {address: values.address}),
    said: () => "The node is joining the cluster.",
  });
}

function replace(node) {
  ask({
    title: `Replace node ${node.id}`, button: "Replace",
    body: "Use this if the node has lost its disk. An empty node takes over its id and copies all data from the other nodes.",
    fields: [{name: "address", label: "New peer address (listen_peer), if it has changed", props: {placeholder: node.peer_address}}],
    submit: (values) => send("POST", ["nodes", node.id, "replace"], values.address ? {address: values.address} : {}),
    said: () => `Node ${node.id} was replaced.`,
  });
}

const remove = (node) => drop(`Remove node ${node.id}?`, "Remove", "The node leaves the cluster permanently, and its data is no longer used.",
  ["nodes", node.id], () => done(`Node ${node.id} was removed.`));

// Returns the rows for a node's latest statistics, which were loaded at `at_ms`.
function vitals(told, answers, at_ms) {
  return [
    ["Disk", `${bytes(told.disk_free_bytes)} of ${bytes(told.disk_bytes)} free`], ["Memory", bytes(told.memory_bytes)],
    ["Log writes", told.log_write_p99_us ? `${span(told.log_write_p99_us / 1000)} (p99)` : "no recent writes"],
    ["Version", told.version], answers ? ["Uptime", span(at_ms - told.start_at_ms)] : ["Last seen", span(told.age_ms) + " ago"],
  ];
}

function status_of(node) {
  if (site.lost_ms) return node.self ? "Not responding." : "Unknown, because the node that serves this page is not responding.";
  if (node.state === "left behind") return "Fenced off: a forced recovery created a new cluster without this node.";
  if (node.state === "diverged") return DIVERGED;
  if (is_up(node)) return `Online, ${ROLES[node.role]}.`;
  return `${is_hung(node) ? "Not responding" : "Unreachable"}. On its machine, restart the node and check its log:`;
}

function card(node, last, at_ms) {
  const behind = Math.max(0, last - node.last_index);
  const answers = is_up(node);
  const is_left = node.state === "left behind";
  const is_diverged = node.state === "diverged";
  const whom = `Node ${node.id}`;
  const verb = (text, onclick, kind = "") => button(text, onclick, {needs: "cluster", class: "small " + kind, whom});
  return el("li.card", {key: node.id},
    el("h2", sign(site.lost_ms && !node.self ? "info" : answers && !is_diverged && !site.lost_ms ? "good" : "critical"), whom, node.leader && tag("leader"),
      node.self && tag("this node")),
    note(status_of(node)),
    !answers && !is_left && el("pre", {tabindex: "0", "aria-label": "Commands"}, start_command(node).text, "\njournalctl -u kathikond -n 50"),
    facts([
      (node.self || (answers && node.last_index > 0)) && ["Log", behind === 0 ? "up to date" : many(behind, "entry", "entries") + " behind"],
      node.lag_ms > 0 && ["Replication lag", span(node.lag_ms)],
      ["Peer address", node.peer_address], ["Client address", node.client_address || "–"],
      ...node.vitals ? vitals(node.vitals, answers, at_ms) : [],
    ]),
    bar(
      node.leader && site.cluster?.nodes.length > 1 &&
        verb("Transfer leadership", () => act("Leadership was transferred.", "POST", ["cluster", "transfer"], {})),
      !answers && verb("Replace…", () => replace(node)),
      !node.leader && verb("Remove…", () => remove(node), "careful")));
}

const is_setting = ({name}) => name.endsWith("_max");
const amount = (limit, number) => (is_setting(limit) || limit.name === "disk" ? bytes(number) : count(number));
const contents = (limit) => Object.entries(limit.kinds).filter(([, number]) => number > 0).sort((a, b) => b[1] - a[1])
  .map(([kind, number]) => `${kind_text(kind)}: ${amount(limit, number)}`).join(" · ");

const LIMIT_COLUMNS = [
  ["Limit", (limit) => [LIMITS[limit.name], is_setting(limit) && under(limit.name)]],
  ["Contents", (limit) => contents(limit) || "–", "half low"],
  ["Used", (limit) => amount(limit, limit.used), "n"],
  ["Maximum", (limit) => (limit.max ? amount(limit, limit.max) : "–"), "n"],
  ["Needed", (limit) => (limit.max ? Math.floor(100 * limit.needed / limit.max) + "%" : "–"), "n"],
];

function evictions(usage) {
  return [
    usage.history_since_ms !== null && ["History", span(Math.max(0, now() - usage.history_since_ms)) + ", unless the retention is shorter"],
    ["Evicted jobs", count(usage.evicted_jobs)], ["Pinned jobs given up", count(usage.evicted_pinned_jobs)],
    ["Evicted batches", count(usage.evicted_batches)],
  ];
}

function limits(usage) {
  const rows = Object.entries(usage.limits).map(([name, limit]) => ({name, ...limit})).filter((limit) => limit.max || limit.used);
  const allocated = one(site.metrics, "payload_allocated_bytes");
  return [
    section("Limits", note("Work and pinned jobs are needed. The rest is evicted when capacity is short."),
      table({label: "Limits", columns: LIMIT_COLUMNS, rows})),
    section("Retention", facts([
      ...evictions(usage),
      ["Open batches", count(usage.open_batches) + (usage.open_batches > 0 ? `, the oldest for ${span(Math.max(0, now() - usage.oldest_open_batch_ms))}` : "")],
      allocated > 0 && ["Argument files on this node", bytes(allocated)],
    ])),
  ];
}

async function load(at, signal) {
  const [cluster, usage] = await Promise.all([get(["cluster"], null, signal), get(["cluster", "usage"], null, signal).catch(() => null)]);
  return {...cluster, usage, at_ms: now()};
}

const back_up = () => save("v1/cluster/backup", "kathikon.backup").catch(complain);

export default {
  title: () => "Cluster",
  for_all: true,
  load,
  view(at, cluster) {
    const last = Math.max(...cluster.nodes.map((node) => node.last_index));
    const up = cluster.nodes.filter(is_up).length;
    const {leader} = cluster.groups[0];
    const rows = [
      ["Jobs enqueued", count(cluster.enqueued)],
      ["Jobs completed", count(cluster.completed_total)],
      ["Failed attempts", count(cluster.failed_total)], ["Expired leases", count(cluster.expired_total)], ["Feature level", `${cluster.level} of ${cluster.level_known}`],
    ];
    return [
      site.lost_ms ? lead_in("The state of the cluster is unknown.") :
        lead_in(`${up} of ${many(cluster.nodes.length, "node is", "nodes are")} online. `, leader === null ? "There is no leader." : `Node ${leader} is the leader.`),
      one(site.metrics, "feature_level_possible") > cluster.level && el("p", {key: "level"}, raise_text(site.metrics)),
      bar(button("Add a node…", add, {needs: "cluster"}), may("cluster") && el("button", {onclick: back_up}, "Download a backup")),
      el("ul.cards", cluster.nodes.map((node) => card(node, last, cluster.at_ms))),
      cluster.usage && limits(cluster.usage),
      section("Totals", facts(rows)),
    ];
  },
};
