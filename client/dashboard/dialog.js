// Forms and confirmations, shown in a native <dialog>.
import {draw, el} from "./dom.js";
import {send} from "./api.js";
import {act, button as put_button, done, is_first_click, say} from "./site.js";

// Returns a labeled form control. `kind` is text, select, check or area. A select takes `options` as [value, text] pairs. `props`
// holds extra attributes for the control.
export function field({name, label, hint, kind = "text", options = [], props: more}, value, change) {
  const id = "field-" + name;
  const props = {id, name, "aria-describedby": hint && id + "-hint", ...more};
  const text = {autocomplete: "off", spellcheck: "false", ...props, value, oninput: (event) => change(event.target.value)};
  const control = kind === "select" ? el("select", text, options.map((option) => el("option", {value: option[0]}, option[1]))) :
    kind === "area" ? el("textarea", {rows: 4, ...text}) :
      kind === "check" ? el("input", {type: "checkbox", ...props, checked: value, onchange: (event) => change(event.target.checked)}) :
        el("input", {type: "text", ...text});
  return el("div", {class: "field " + kind, key: name}, el("label", {for: id}, label), control,
    hint && el("p.hint", {id: id + "-hint"}, hint));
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
export async function drop(title, button, words, path, then) {
  const gone = await ask({title, button, is_danger: true, body: words, submit: () => send("DELETE", path)});
  if (gone) then();
}

// Opens a dialog. Resolves to the result of submit(values), or to null if the user closes the dialog.
//   button          the label of the submit button, or a function that returns the label
//   is_danger       styles the button for an action that cannot be undone
//   is_wide         lays out the fields in columns
//   fields          as for field(), each with an optional initial `value` and an optional condition when(values)
//   body            text above the fields, or body(values, redraw), which is called after each change
//   submit(values)  performs the action; if it throws, the dialog stays open and shows the error
//   ready(values)   returns true to enable the submit button
//   said(result)    returns the success message
export function ask({title, button, is_danger, is_wide, fields = [], body, submit = () => true, ready = () => true, said}) {
  const box = document.createElement("dialog");
  const values = Object.fromEntries(fields.map((one) => [one.name, one.value === undefined ? "" : one.value]));
  let problem = "";
  let busy = false;
  box.setAttribute("aria-labelledby", "dialog-title");
  box.className = is_wide ? "wide" : "";
  document.body.append(box);

  return new Promise((resolve) => {
    let result = null;
    const redraw = () => draw(box, el("form", {onsubmit: go},
      el("h2", {id: "dialog-title"}, title),
      body && el("div.body", {key: "body"}, typeof body === "string" ? body : body(values, redraw)),
      fields.filter((one) => !one.when || one.when(values)).map((one) => field(one, values[one.name], (to) => {
        values[one.name] = to;
        redraw();
      })),
      el("p.problem-text", {role: "alert", key: "problem"}, problem),
      el("div.buttons", {key: "buttons"},
        el("button", {type: "button", onclick: () => box.close()}, "Back"),
        el("button", {type: "submit", class: is_danger ? "danger" : "main", onclick: is_first_click,
          disabled: busy || !ready(values)}, typeof button === "string" ? button : button()))));
    async function go(event) {
      event.preventDefault();
      busy = true;
      redraw();
      try {
        result = await submit(values);
        box.close();
        if (said) done(said(result));
      } catch (error) {
        problem = error.message;
        if (!box.open) say(problem, true);
        busy = false;
        redraw();
      }
    }
    box.onclose = () => {
      box.remove();
      resolve(result);
    };
    redraw();
    box.showModal();
  });
}
