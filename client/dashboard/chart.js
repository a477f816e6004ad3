// SVG charts in the page's colors. Each full-size chart also offers its data as a table.
import {count, el, span, table, when} from "./kit.js";

const POINTS = 60;

export const sum = (values) => values.reduce((all, value) => all + value, 0);

export const last = (values) => values[values.length - 1];

// Downsamples `values` to at most POINTS points. fold() combines each group, and is usually sum() or last().
export function points(values, fold) {
  const size = Math.max(1, Math.ceil(values.length / POINTS));
  const folded = [];
  for (let end = values.length; end > 0; end -= size) folded.unshift(fold(values.slice(Math.max(0, end - size), end)));
  return folded;
}

const drawing = (kind, ...inner) => el("svg", {class: kind, viewBox: "0 0 100 31", preserveAspectRatio: "none", "aria-hidden": "true"}, inner);

function path(values, most) {
  const across = (i) => (100 * i / Math.max(1, values.length - 1)).toFixed(1);
  const line = values.map((value, i) => `${across(i)} ${(30 - 28 * value / (most || 1)).toFixed(1)}`).join("L");
  return values.length > 1 ? "M" + line : "";
}

// Draws a sparkline. It has no labels, because the number above it gives the value.
export function spark(values, kind) {
  const line = path(values, Math.max(...values));
  return drawing("spark " + kind, line && [el("path.area", {d: `${line}L100 31L0 31Z`}), el("path", {d: line})]);
}

// Draws a stacked bar from [[CSS class, number], ...].
export function parts(label, all) {
  const whole = sum(all.map((part) => part[1])) || 1;
  let x = 0;
  return el("svg.stays", {role: "img", "aria-label": label}, all.map(([kind, number]) => {
    const width = 100 * number / whole;
    x += width;
    return el("rect", {class: kind, x: x - width + "%", width: width + "%", height: "100%"});
  }));
}

// Draws a line chart. `lines` is [{name, kind, values}], where `kind` is a CSS class and all `values` have the same length.
// show(value) formats a value.
export function chart(title, {from_ms, step_ms}, lines, show = count) {
  const steps = lines[0].values.length;
  const each_ms = steps * step_ms / Math.max(1, points(lines[0].values, last).length);
  const folded = lines.map((line) => points(line.values, line.fold || sum));
  const most = Math.max(0, ...folded.map((values) => Math.max(0, ...values)));
  const rows = folded[0].map((_, i) => i).filter((i) => i % 5 === 0).reverse();
  return el("figure.chart", {key: title},
    el("figcaption", el("h2", title), lines.map((line, i) => el("span", {class: "legend " + line.kind, key: line.name},
      line.name, " ", el("b", show(last(folded[i]) || 0))))),
    drawing("lines", folded.map((values, i) => el("path", {class: lines[i].kind, d: path(values, most)}))),
    el("p.axis", when(from_ms), el("span", `peak ${show(most)}`, !lines[0].fold && " per " + span(each_ms)), when(from_ms + steps * step_ms)),
    el("details", el("summary", "Show as a table"), table({label: title, rows, key: (i) => i,
      columns: [["From", (i) => when(from_ms + i * each_ms)],
        ...lines.map((line, at) => [line.name, (i) => show(folded[at][i]), "n"])]})));
}
