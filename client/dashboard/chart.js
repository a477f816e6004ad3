// SVG charts in the page's colors. Each full-size chart also offers its data as a table.
import {duration, el, now, rounded, table, time_unit, when} from "./kit.js";

const POINTS = 60;
const RATE_MS_MIN = 5000;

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

// A null value leaves a gap in the line, and a value between two gaps is a dot.
function path(values, most) {
  const point = (i) => `${(100 * i / Math.max(1, values.length - 1)).toFixed(1)} ${(30 - 29 * values[i] / (most || 1)).toFixed(1)}`;
  return values.map((value, i) => (value === null ? "" : i > 0 && values[i - 1] !== null ? "L" + point(i) : `M${point(i)}h0`)).join("");
}

const isolated = (values) => values.map((value, i) => ((values[i - 1] ?? values[i + 1] ?? null) === null ? value : null));

// Draws a sparkline. It has no labels, because the number above it gives the value.
export function spark(values, kind) {
  const line = path(values, Math.max(...values));
  return drawing("spark " + kind, values.length > 1 && [el("path.area", {d: `${line}L100 31L0 31Z`}), el("path", {d: line})]);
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

// Returns the top of an axis: a round number of at least `most`, whose half is round too.
function axis_top(most) {
  const power = 10 ** Math.floor(Math.log10(most));
  return power * [1, 2, 3, 4, 6, 8, 10].find((factor) => factor * power >= most);
}

const peak = (lines) => Math.max(0, ...lines.flatMap((line) => line.values));

// Draws a line chart. `lines` is [{name, kind, values}], where `kind` is a CSS class and `values` has a number or null for each time
// in `times`. show(value) formats a value. The legend has the latest values.
function chart(title, times, lines, top, show) {
  const text = (value) => (typeof value === "number" ? show(value) : "–");
  return el("figure.chart",
    el("figcaption", el("h2", title), lines.map((line) => el("span", {class: "legend " + line.kind, key: line.name},
      line.name, " ", el("b", text(line.values.findLast((value) => value !== null)))))),
    el("div.plot", el("p.axis.scale", [show(top), show(top / 2), "0"].map((label) => el("span", label))),
      drawing("lines", el("path.grid", {d: "M0 1H100M0 15.5H100M0 30H100"}), lines.map((line) => [el("path", {class: line.kind, d: path(line.values, top)}),
        el("path", {class: "dots " + line.kind, d: path(isolated(line.values), top)})])),
      el("p.axis", when(times[0]), times.length > 1 && [el("span.low", when((times[0] + last(times)) / 2)), when(last(times))])),
    el("details", el("summary", "Show as a table"), table({label: title, rows: times.map((at_ms, i) => ({at_ms, i})).reverse(), key: ({i}) => i,
      columns: [["From", ({at_ms}) => when(at_ms)], ...lines.map((line) => [line.name, ({i}) => text(line.values[i] ?? null), "n"])]})));
}

const step_times = ({from_ms, step_ms}, lines) => lines[0].values.map((_, i) => from_ms + i * step_ms);
const first = (values) => values[0];

// Draws counts as rates per second, or per minute if they are low. Skips a point for which less than RATE_MS_MIN was recorded.
export function rate_chart(title, range, lines) {
  const {step_ms, known_ms = 0, until_ms = now()} = range;
  const times = step_times(range, lines);
  const spans = points(times.map((at_ms) => Math.max(0, Math.min(at_ms + step_ms, until_ms) - Math.max(at_ms, known_ms))), sum);
  const per = (unit_ms) => lines.map((line) => ({...line,
    values: points(line.values, sum).map((value, i) => (spans[i] < RATE_MS_MIN ? null : value * unit_ms / spans[i]))}));
  const [unit, rates] = peak(per(1000)) >= 2 ? ["second", per(1000)] : ["minute", per(60000)];
  return chart(`${title} per ${unit}`, points(times, first), rates, axis_top(peak(rates) || 2), rounded);
}

// Draws durations. A point that covers several steps shows the longest.
export function duration_chart(title, range, lines) {
  const longest = (values) => (values.every((value) => value === null) ? null : Math.max(...values));
  const most = Math.max(10, peak(lines) || 1000);
  const [, unit_ms] = time_unit(most);
  return chart(title, points(step_times(range, lines), first), lines.map((line) => ({...line, values: points(line.values, longest)})),
    axis_top(most / unit_ms) * unit_ms, duration);
}
