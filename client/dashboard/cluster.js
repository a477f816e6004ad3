// The Cluster page, with a card for each node and the membership operations.
import {act, ask, bar, button, bytes, count, done, drop, el, facts, get, lead_in, many, may, note, now, save, say, section,
  send, sign, site, span, table, tag, under} from "./kit.js";
import {DIVERGED, LIMITS, is_up, kind_text, one, start_command} from "./problems.js";

const OLD_MS = 15000; // Each node reports its statistics every 5 s.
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

// Returns the rows for a node's latest statistics.
function vitals(told) {
  return [
    ["Disk", `${bytes(told.disk_free_bytes)} of ${bytes(told.disk_bytes)} free`], ["Memory", bytes(told.memory_bytes)],
    ["Log writes", told.log_write_p99_us ? `${span(told.log_write_p99_us / 1000)} (p99)` : "no recent writes"],
    ["Version", told.version], ["Uptime", span(now() - told.start_at_ms)],
    told.age_ms > OLD_MS && ["Last seen", span(told.age_ms) + " ago"],
  ];
}

function card(node, last) {
  const behind = Math.max(0, last - node.last_index);
  const answers = is_up(node);
  const is_left = node.state === "left behind";
  const is_diverged = node.state === "diverged";
  const whom = `Node ${node.id}`;
  const verb = (text, onclick, kind = "") => button(text, onclick, {needs: "cluster", class: "small " + kind, whom});
  return el("li.card", {key: node.id},
    el("h2", sign(answers && !is_diverged ? "good" : "critical"), whom, node.leader && tag("leader"),
      node.self && tag("this node")),
    note(is_left ? "Fenced off: a forced recovery created a new cluster without this node." : is_diverged ? DIVERGED :
      answers ? `Online, ${ROLES[node.role]}.` : "Unreachable. On its machine, restart the node and check its log:"),
    !answers && !is_left && el("pre", {tabindex: "0", "aria-label": "Commands"}, start_command(node).text, "\njournalctl -u kathikond -n 50"),
    facts([
      (node.self || node.last_index > 0) && ["Log", behind === 0 ? "up to date" : many(behind, "entry", "entries") + " behind"],
      node.lag_ms > 0 && ["Replication lag", span(node.lag_ms)],
      ["Peer address", node.peer_address], ["Client address", node.client_address || "–"],
      ...node.vitals ? vitals(node.vitals) : [],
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
  return {...cluster, usage};
}

const back_up = () => save("v1/cluster/backup", "kathikon.backup").catch((error) => say(error.message, true));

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
      lead_in(`${up} of ${many(cluster.nodes.length, "node is", "nodes are")} online. `, leader === null ? "There is no leader." : `Node ${leader} is the leader.`),
      bar(button("Add a node…", add, {needs: "cluster"}), may("cluster") && el("button", {onclick: back_up}, "Download a backup")),
      el("ul.cards", cluster.nodes.map((node) => card(node, last))),
      cluster.usage && limits(cluster.usage),
      section("Totals", facts(rows)),
    ];
  },
};
