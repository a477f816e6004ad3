// A sortable, selectable table that hides minor columns on narrow screens.
import {el} from "./dom.js";

// The options of table():
//   label       the accessible name
//   columns     [[title, cell(row), classes, by(row)], ...]. by() returns the sort key. The class "n" aligns numbers, "low" hides the
//               column on narrow screens, and "wide" takes the remaining width
//   rows        the data; key(row) identifies a row that has neither `id` nor `name`
//   sort        the title of the sort column, with a leading "-" for descending order; on_sort(sort) reports a change
//   empty       the text to show if there are no rows
//   picked      a Map of selected keys, which enables selection; also requires on_pick(keys, is_picked) and name(row)
//   below(row)  the content under an expanded row
const row_key = (row) => row.id || row.name;

export function table(options) {
  const {columns, key = row_key, sort = "", on_sort, picked, on_pick} = options;
  const falls = sort.startsWith("-");
  const sorted = columns.find(([title, , , by]) => by && title === sort.replace(/^-/, ""));
  const rows = steady_rows(options, sorted ? sort_rows(options.rows, sorted[3], falls) : options.rows);
  if (rows.length === 0) return el("p.empty", {key: "empty"}, options.empty || "Nothing here.");

  const keys = rows.map(key);
  const all = picked && keys.every((one) => picked.has(one));
  const heading = (column) => {
    const [title, , kind = "", by] = column;
    const is_by = column === sorted;
    const next = (is_by ? !falls : kind.startsWith("n")) ? "-" + title : title;
    return el("th", {scope: "col", class: kind, "aria-sort": is_by && (falls ? "descending" : "ascending")}, by && on_sort ?
      el("button.by", {onclick: () => on_sort(next)}, title, is_by && el("span.arrow", {"aria-hidden": "true"}, falls ? "↓" : "↑")) : title);
  };
  const box = (name, checked, ids, more) => el("input", {type: "checkbox", "aria-label": "Select " + name, checked, ...more,
    onchange: (event) => on_pick(ids, event.target.checked)});
  return el("table", {"aria-label": options.label, key: "table"},
    el("thead", el("tr", null,
      picked && el("th.pick", {scope: "col"},
        box("all rows on this page", all, keys, {indeterminate: !all && keys.some((one) => picked.has(one))})),
      columns.map(heading))),
    el("tbody", rows.map((row, i) => [el("tr", {key: keys[i],
      class: [picked && picked.has(keys[i]) && "picked", row.has_left && "left"].filter(Boolean).join(" ")},
      picked && el("td.pick", box(options.name(row), picked.has(keys[i]), [keys[i]])),
      columns.map(([, cell, kind]) => el("td", {class: kind}, cell(row)))),
    options.below && options.below(row) && el("tr", {key: keys[i] + " below", class: "below"},
      el("td", {colspan: columns.length + (picked ? 1 : 0)}, options.below(row)))])));
}

function sort_rows(rows, by, falls) {
  const order = (a, b) => (a < b ? -1 : a > b ? 1 : 0);
  return rows.map((row) => [by(row), row]).sort((a, b) => (falls ? order(b[0], a[0]) : order(a[0], b[0]))).map((pair) => pair[1]);
}

// ---- Holding rows in place ----

const drawn = new Map(); // Maps a table's label to its last options and rows.

let is_touch = false; // After a tap, an element matches :hover although no pointer is there.
addEventListener("pointerover", (event) => is_touch = event.pointerType === "touch");

const is_in_use = ({rows, key = row_key, picked, below}) => rows.some((row) => (picked && picked.has(key(row))) || below?.(row));

// Returns the rows on screen if they must stay in place, and otherwise null. They stay while the pointer or the keyboard focus is on a
// row, or a row is selected or expanded, so that the user cannot act on the wrong row.
export function held_rows(label) {
  const before = drawn.get(label);
  const targets = document.querySelectorAll("tbody :focus-visible" + (is_touch ? "" : ", tbody:hover"));
  const is_target = Array.from(targets).some((node) => node.closest("table").getAttribute("aria-label") === label);
  return before && (is_target || is_in_use(before)) ? before.rows : null;
}

// Lets rows move once, because the user has asked for new data. A selection keeps its rows unless the location has changed.
export function release_rows(has_navigated) {
  for (const [label, before] of drawn) if (has_navigated || !is_in_use(before)) drawn.delete(label);
}

// Gives the held rows their new values, or the mark has_left. A limited number of new rows follows them.
function merge_rows(held, current, key = row_key) {
  const merged = new Map([...held.map((row) => [key(row), {...row, has_left: true}]), ...current.map((row) => [key(row), row])]);
  return Array.from(merged.values()).slice(0, Math.max(held.length, 2 * current.length));
}

function steady_rows(options, current) {
  const held = held_rows(options.label);
  const rows = held ? merge_rows(held, current, options.key) : current;
  drawn.set(options.label, {...options, rows});
  return rows;
}
