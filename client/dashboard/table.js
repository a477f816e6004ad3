// A sortable, selectable table that hides minor columns on narrow screens.
import {el} from "./dom.js";

// The options of table():
//   label       the accessible name
//   columns     [[title, cell(row), classes, by(row)], ...]. by() returns the sort key. The class "n" aligns numbers, "low" hides the
//               column on narrow screens, and "wide" takes the remaining width
//   rows        the data; key(row) identifies a row that has neither `id` nor `name`
//   sort        the title of the sort column, with a leading "-" for descending order; on_sort(sort) reports a change
//   empty       the text to show if there are no rows
//   picked      a Set of selected keys, which enables selection; also requires on_pick(keys, is_picked) and name(row)
//   below(row)  the content under an expanded row
const row_key = (row) => row.id || row.name;

export function table(options) {
  const {columns, key = row_key, sort = "", on_sort, picked, on_pick} = options;
  const falls = sort.startsWith("-");
  const sorted = columns.find(([title, , , by]) => by && title === sort.replace(/^-/, ""));
  const rows = sorted ? sort_rows(options, sorted[3]) : options.rows;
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
    el("tbody", rows.map((row, i) => [el("tr", {key: keys[i], class: picked && picked.has(keys[i]) && "picked"},
      picked && el("td.pick", box(options.name(row), picked.has(keys[i]), [keys[i]])),
      columns.map(([, cell, kind]) => el("td", {class: kind}, cell(row)))),
    options.below && options.below(row) && el("tr", {key: keys[i] + " below", class: "below"},
      el("td", {colspan: columns.length + (picked ? 1 : 0)}, options.below(row)))])));
}

// While the pointer is over a table, its rows keep their order, so that a click cannot hit the wrong row.
const orders = new Map(); // Maps a table's label to {sort, keys}.

function sort_rows({rows, key = row_key, label, sort}, by) {
  const before = orders.get(label);
  const stays = before && before.sort === sort && document.querySelector("tbody:hover");
  const place = stays ? (row) => before.keys.indexOf(key(row)) >>> 0 : by; // New rows go last.
  const falls = sort.startsWith("-") && !stays;
  const order = (a, b) => (a < b ? -1 : a > b ? 1 : 0);
  const sorted = rows.map((row) => [place(row), row]).sort((a, b) => (falls ? order(b[0], a[0]) : order(a[0], b[0]))).map((pair) => pair[1]);
  orders.set(label, {sort, keys: sorted.map(key)});
  return sorted;
}
