// Single-key shortcuts. Users can turn them off, because speech input also types letters.
import {ask, el, facts, go, may_open} from "./kit.js";

const GO = {n: "", q: "queues", j: "jobs", t: "tasks", s: "schedules", b: "batches", w: "workers", c: "cluster", e: "errors", v: "events", u: "users"};
const HELP = [
  ["/", "Search"], ["g n", "Go to Now"], ["g q", "Go to Queues. Other pages use their first letter, and Events uses v"],
  ["j  k", "Next row, previous row"], ["Enter", "Open the row"], ["x", "Select the row"], ["?", "Show this list"],
];

let is_on = localStorage.getItem("keys") !== "off";
let after_g = false;

const open_page = (name) => may_open([name]) && go([name].filter((part) => part));

function move(by) {
  const rows = Array.from(document.querySelectorAll("tbody a.lead"));
  const at = rows.findIndex((row) => row.closest("tr").contains(document.activeElement));
  const next = rows[Math.max(0, Math.min(rows.length - 1, at + by))];
  if (next) next.focus();
}

function pick() {
  const row = document.activeElement.closest("tbody tr");
  const box = row && row.querySelector("td.pick input");
  if (box) box.click();
}

export function help() {
  ask({
    title: "Keyboard shortcuts", button: "Done",
    body: () => facts(HELP.map(([key, words]) => [el("kbd", key), words])),
    fields: [{name: "on", kind: "check", label: "Enable keyboard shortcuts", value: is_on}],
    async submit({on}) {
      is_on = on;
      localStorage.setItem("keys", on ? "on" : "off");
    },
  });
}

function search() {
  const line = document.querySelector("input.search");
  if (line) line.focus();
  else open_page("jobs");
}

const DEEDS = {"/": search, j: () => move(1), k: () => move(-1), x: pick, "?": help};

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog[open]")) return;
  if (!is_on || event.target.closest("input, select, textarea")) return;
  const was_g = after_g;
  after_g = event.key === "g";
  const deed = was_g && event.key in GO ? () => open_page(GO[event.key]) : DEEDS[event.key];
  if (!deed) return;
  deed();
  event.preventDefault();
});
