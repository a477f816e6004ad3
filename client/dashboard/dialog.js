// Forms and confirmations, shown in a native <dialog>.
import {draw, el} from "./dom.js";
import {send} from "./api.js";
import {act, button as put_button, complain, done, is_first_click, PENDING, watch} from "./site.js";
import {exact_span} from "./words.js";

// Returns a labeled form control. `kind` is text, select, check or area. A select takes `options` as [value, text] pairs. `props`
// holds extra attributes for the control.
export function field({name, label, hint, kind = "text", options = [], props: more}, value, change, error) {
  const id = "field-" + name;
  const props = {id, name, "aria-describedby": error ? id + "-error" : hint && id + "-hint", "aria-invalid": error && "true", ...more};
  const text = {autocomplete: "off", spellcheck: "false", ...props, value, oninput: (event) => change(event.target.value)};
  const control = kind === "select" ? el("select", text, options.map((option) => el("option", {value: option[0]}, option[1]))) :
    kind === "area" ? el("textarea", {rows: 4, ...text}) :
      kind === "check" ? el("input", {type: "checkbox", ...props, checked: value, onchange: (event) => change(event.target.checked)}) :
        el("input", {type: "text", ...text});
  return el("div", {class: "field " + kind, key: name}, el("label", {for: id}, label), control,
    error && el("p.problem-text", {id: id + "-error", role: "alert", key: "error", oncreate: reveal}, error),
    hint && el("p.hint", {id: id + "-hint"}, hint));
}

const reveal = (node) => queueMicrotask(() => node.scrollIntoView({block: "nearest"}));

// Returns {name, text}: the field that an error is about, if any, and the message with labels instead of the API's names. A field's
// `terms` are its other names in the API and in messages.
export function locate(error, fields) {
  const terms_of = ({name, terms = []}) => [name, ...terms];
  const position = (one) => error.message.search(new RegExp(`\\b(${terms_of(one).join("|")})\\b`, "i"));
  const mentioned = [400, 403, 404, 413].includes(error.status) ? fields.filter((one) => position(one) >= 0) : [];
  const found = fields.find((one) => [one.label, ...terms_of(one)].includes(error.field)) ?? mentioned.sort((a, b) => position(a) - position(b))[0];
  if (!found || !error.status) return {name: found?.name, text: error.message};
  let text = error.message.replace(/^\w+: /, "").replace(/\b[a-z]+(_[a-z0-9]+)+\b|^worker\b/gi,
    (term) => fields.find((one) => terms_of(one).includes(term.toLowerCase()))?.label ?? term);
  if (terms_of(found).some((term) => term.endsWith("_ms"))) {
    text = text.replace("an integer", "a duration").replace(/(\d+) to (\d+)/, (_, least, most) => `${exact_span(least)} to ${exact_span(most)}`);
  }
  return {name: found.name, text: text.startsWith(found.label) ? text : `${found.label}: ${text}`};
}

// Returns the button that pauses or resumes a queue or a schedule. Pausing a queue asks for an optional reason.
export function pause_button(kind, {name, paused}, props) {
  const path = [kind, name, paused ? "resume" : "pause"];
  const words = `${name} ${paused ? "was resumed" : "was paused"}.`;
  const why = () => ask({title: `Pause ${name}`, button: "Pause", body: "Workers cannot claim jobs from this queue until you resume it. Executing jobs continue.",
    fields: [{name: "reason", label: "Reason (optional)", hint: "Shown to other users, along with your name", props: {maxlength: 100}}],
    submit: ({reason}) => send("POST", path, {reason: reason.trim()}), said: () => words});
  return put_button(paused ? "Resume" : kind === "queues" ? "Pause…" : "Pause", () => (paused || kind !== "queues" ? act(words, "POST", path) : why()),
    {needs: "operate", key: "pause", on: name, whom: name, ...props});
}

// Asks for confirmation, sends DELETE to `path`, and calls then() on success.
export async function drop(title, button, body, path, then) {
  const gone = await ask({title, button, is_danger: true, body, submit: () => send("DELETE", path)});
  if (gone) then();
}

// Opens a dialog. Resolves to the result of submit(values), or to null if the user closes the dialog.
//   button          the label of the submit button, or a function that returns the label
//   is_danger       styles the button for an action that cannot be undone
//   is_wide         lays out the fields in columns
//   fields          as for field(), each with an optional initial `value` and an optional condition when(values)
//   body            text above the fields, or body(values, redraw), which is called after each change
//   submit(values)  performs the action; if it throws, the dialog stays open and shows the error
//   warn(values)    resolves to a warning, which the user must confirm before submit() is called
//   fault()         returns an error to show before the user submits
//   ready(values)   returns true to enable the submit button
//   said(result)    returns the success message
export function ask({title, button, is_danger, is_wide, fields = [], body, submit = () => true, warn, fault, ready = () => true, said}) {
  const box = document.createElement("dialog");
  const values = Object.fromEntries(fields.map((one) => [one.name, one.value ?? ""]));
  let failure = null;
  let warning = "";
  let busy = false;
  let is_leaving = false; // True while the dialog asks whether to discard the edits.
  let result = null;

  function change(name, value) {
    values[name] = value;
    [failure, warning, is_leaving] = [null, "", false];
    redraw();
  }
  function buttons() {
    if (is_leaving) {
      return el("div.buttons", {key: "leave"}, el("p", {role: "alert"}, "Discard your changes?"),
        el("button", {type: "button", onclick: leave, oncreate: (node) => queueMicrotask(() => node.focus())}, "Keep editing"),
        el("button.danger", {type: "button", onclick: () => box.close()}, "Discard"));
    }
    return el("div.buttons", {key: "buttons"},
      el("button", {type: "button", onclick: () => box.close()}, "Back"),
      el("button", {type: "submit", class: is_danger || warning ? "danger" : "main", onclick: is_first_click, disabled: busy || !ready(values)},
        typeof button === "string" ? button : button(), warning && " anyway"));
  }
  function redraw() {
    const shown = fields.filter((one) => !one.when || one.when(values));
    const error = failure ?? fault?.();
    const {name, text} = error ? locate(error, shown) : {text: warning};
    draw(box, el("form", {onsubmit: go},
      el("h2", {id: "dialog-title"}, title),
      body && el("div.body", {key: "body"}, typeof body === "string" ? body : body(values, redraw)),
      shown.map((one) => field(one, values[one.name], (value) => change(one.name, value), one.name === name && text)),
      !name && el("p.problem-text", {role: "alert", key: "problem"}, text),
      buttons()));
  }
  function show_warning(text, checked) {
    if (fields.every(({name}) => values[name] === checked[name])) warning = text;
  }
  async function attempt() {
    const checked = {...values};
    const found = !warning && await warn?.(checked);
    if (found) show_warning(found, checked);
    if (found || !box.open) return;
    result = await watch(submit(checked), () => {
      failure = new Error(PENDING);
      redraw();
    });
    box.close();
    if (said) done(said(result));
  }
  function go(event) {
    event.preventDefault();
    if (busy || is_leaving) return;
    [busy, failure] = [true, null];
    redraw();
    attempt().catch((error) => {
      failure = error;
      if (!box.open) complain(error);
    }).then(() => {
      busy = false;
      if (box.open) redraw();
    });
  }
  function leave(event) {
    if (fields.every(({name, value}) => values[name] === (value ?? ""))) return;
    event.preventDefault();
    is_leaving = !is_leaving;
    redraw();
    if (!is_leaving) box.querySelector(".field :enabled").focus();
  }
  box.setAttribute("aria-labelledby", "dialog-title");
  box.className = is_wide ? "wide" : "";
  box.addEventListener("keydown", (event) => event.key === "Escape" && leave(event)); // A browser ignores a repeated veto of `cancel`.
  box.oncancel = leave;
  document.body.append(box);
  redraw();
  box.showModal();
  return new Promise((resolve) => {
    box.onclose = () => {
      box.remove();
      resolve(result);
    };
  });
}
