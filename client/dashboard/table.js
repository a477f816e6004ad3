// A table that is sorted by its headings, and leaves columns out on a phone.
import {el} from "./dom.js";

// options: label, for who cannot see it
//   columns: [[title, cell(row), classes, by(row)], ...]; n: a number, low: left out on a phone, wide: takes what there is.
//     By what by() gives it is sorted.
//   rows, key(row) if they have neither id nor name, sort: a title, or "-" and one (falling), on_sort(sort), empty: words
//   picked: a Set of keys, on_pick(keys, is_picked): then rows can be selected; name(row): how they are called
//   below(row): what stands under a row that is opened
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

// Nothing moves under a pointer: as long as one is on the table its rows keep the order that they have.
const orders = new Map(); // by label: {sort, keys}

function sort_rows({rows, key = row_key, label, sort}, by) {
  const before = orders.get(label);
  const stays = before && before.sort === sort && document.querySelector("tbody:hover");
  const place = stays ? (row) => before.keys.indexOf(key(row)) >>> 0 : by; // new ones come last
  const falls = sort.startsWith("-") && !stays;
  const order = (a, b) => (a < b ? -1 : a > b ? 1 : 0);
  const sorted = rows.map((row) => [place(row), row]).sort((a, b) => (falls ? order(b[0], a[0]) : order(a[0], b[0]))).map((pair) => pair[1]);
  orders.set(label, {sort, keys: sorted.map(key)});
  return sorted;
}
