// The Users page, which manages permissions and access tokens.
import {ask, bar, button, done, drop, el, facts, field_error, get_known, hex, inquire, lead_in, load_list, may, next_page, note, now, read_figure, send, sign,
  site, span, tag} from "./kit.js";
import {keep, new_id} from "./api.js";

const DAY_MS = 86400000;
const TOKENS_MAX = 4; // Per user. Expired tokens do not count.
const ANYBODY = "anonymous";
const LIFETIME = "Expires in (days)";

// Generates an access token in the browser. The cluster gets only its hash, which `kathikon user token` computes in the same way.
async function new_token() {
  const token = "kth_" + new_id() + new_id();
  const hash = async (text) => hex(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text))));
  return {token, hash: await hash(await hash(token + "6b617468696b6f6e"))};
}

async function make_token(name, typed) {
  const days = typed.trim() && read_figure(LIFETIME, typed);
  if (days === 0) throw field_error(LIFETIME, "enter at least 1, or nothing for a token that never expires.");
  const {token, hash} = await new_token();
  await send("POST", ["users", name, "tokens"], {hash, expires_in_ms: days * DAY_MS || undefined});
  return token;
}

const show_token = (token) =>
  ask({title: "Save this access token", button: "Done", body: () => ["The token will not be shown again.", el("pre", {tabindex: "0", "aria-label": "Token"}, token)]});

// The first user ends anonymous access, so it gets its access token in the same request, and the browser signs in with that token.
async function add_first_user() {
  const {token, hash} = await new_token();
  const made = await ask({
    title: "New administrator", button: "Create", fields: [{name: "name", label: "Name", value: "admin"}],
    body: "The first user has full access, and clients without an access token lose theirs.",
    submit: ({name}) => send("PUT", ["users", name], {rights: ["cluster"], hash}),
  });
  if (!made) return;
  await show_token(token);
  await inquire("POST", ["login"], {token}).then(({session}) => keep(session)).finally(() => location.reload());
}

async function add_token(name) {
  const token = await ask({
    title: "New access token for " + name, button: "Create",
    fields: [{name: "days", label: LIFETIME, terms: ["expires_in_ms"], hint: "Leave empty for a token that never expires", value: "90", props: {inputmode: "numeric"}}],
    submit: ({days}) => make_token(name, days),
    said: () => "The access token was created.",
  });
  if (token) show_token(token);
}

const rights_of = (lines) => lines.split("\n").map((line) => line.trim()).filter((line) => line);

// Asks the leader, because this node may lag.
const load_user = (name) => get_known(["users", name], undefined, {stale: false});

function lockout_warning(user, users, rights) {
  if (user?.name !== site.me.name || rights.includes("cluster")) return "";
  const has_others = users.some((one) => one.name !== user.name && one.rights.includes("cluster"));
  return "You are removing your own cluster permission, so you cannot undo this change. " +
    (has_others ? "Another administrator can." : "No other user has it, so only the CLI on a node's machine can restore it.");
}

async function save_rights(user, name, rights) {
  const current = await load_user(name);
  if (current && !user) throw field_error("Name", `user ${name} already exists.`);
  if (user && !current) throw new Error(`User ${name} has been deleted, so nothing was saved.`);
  const is_changed = (one) => String(one.rights) !== String(user?.rights);
  if (user && is_changed(current) && String(current.rights) !== String(rights)) {
    throw new Error(`Another client has changed the permissions to “${current.rights.join(" ")}”. Open the form again to overwrite them.`);
  }
  // A change of the user's own permissions interrupts the request that makes it, so the user's record shows the outcome.
  await send("PUT", ["users", name], {rights}).catch(async (error) => {
    const after = name === site.me.name && await load_user(name).catch(() => null);
    if (!after || !is_changed(after)) throw error;
  });
  return name;
}

async function edit(user, users) {
  const made = await ask({
    title: user ? "Permissions for " + user.name : "New user", button: "Save",
    body: user && "Saving closes this user's open connections and interrupts their pending requests.",
    fields: [!user && {name: "name", label: "Name"}, {name: "lines", label: "Permissions, one per line", terms: ["rights"], kind: "area",
      value: user ? user.rights.join("\n") : "inspect:*",
      hint: "For example enqueue,claim:mail.*, operate:pay.* or monitor:*. The cluster permission allows everything"}].filter((one) => one),
    warn: ({lines}) => lockout_warning(user, users, rights_of(lines)),
    ready: ({name}) => name?.trim() !== "",
    submit: ({name = user.name, lines}) => save_rights(user, name.trim(), rights_of(lines)),
    said: (name) => `The permissions for ${name} were saved.`,
  });
  if (made && !user && crypto.subtle) add_token(made);
}

const left_ms = (token) => (token.expires_at_ms || Infinity) - now();

function token_fact(name, token) {
  const is_mine = site.me.token && site.me.token.id === token.id;
  const left = left_ms(token);
  return ["Token " + token.id, [
    left < 7 * DAY_MS && sign("warning"), left === Infinity ? "never expires" : left < 0 ? "expired" : "expires in " + span(left), is_mine && tag("yours"), " ",
    button("Revoke…", () => drop(`Revoke ${token.id}?`, "Revoke", `Requests with this access token are rejected immediately.${is_mine ? " You will be signed out." : ""}`,
      ["users", name, "tokens", token.id], () => done("The access token was revoked.")), {needs: "cluster", class: "small careful", whom: token.id})]];
}

function card(user, users) {
  const {name, rights, tokens} = user;
  const verb = (text, onclick, kind = "") => button(text, onclick, {needs: "cluster", class: "small " + kind, whom: name});
  return el("li.card", {key: name},
    el("h2", name, name === ANYBODY && tag("clients without a token"), name === site.me.name && tag("you")),
    facts([["Permissions", rights.includes("cluster") ? "full access" : rights.length ? rights.map((right) => el("code.id", right)) : "no access"],
      ...tokens.map((token) => token_fact(name, token))]),
    // An anonymous client cannot edit the anonymous user, because it could lock itself out.
    name === ANYBODY ? site.me.name !== ANYBODY && bar(verb("Permissions…", () => edit(user, users))) : bar(verb("Permissions…", () => edit(user, users)),
      crypto.subtle && tokens.filter((token) => left_ms(token) > 0).length < TOKENS_MAX && verb("New token…", () => add_token(name)),
      verb("Delete…", () => drop(`Delete ${name}?`, "Delete", "The user's access tokens are revoked immediately. The user's jobs and schedules are not " +
        `affected.${name === site.me.name ? " This is your own user, so you will be signed out and lose your access." : ""}`, ["users", name],
      () => done(name + " was deleted.")), "careful")));
}

export default {
  title: () => "Users",
  load: load_list("users"),
  view: (at, {users, cursor}) => [
    users.some(({name, rights}) => name === ANYBODY && rights.includes("cluster")) ? lead_in(sign("warning"), "Access control is off, so any client that can " +
      "reach this node has full access. To turn it on, create an administrator. If anonymous still has permissions then, remove them.") :
      !may("cluster") && lead_in("You can see only your own user. Listing other users requires the cluster permission."),
    bar(button("New user…", () => site.has_users || !crypto.subtle ? edit(null, users) : add_first_user(), {needs: "cluster"})),
    !crypto.subtle && may("cluster") && note("The dashboard can create access tokens only over HTTPS or on localhost. Use kathikon user token instead."),
    el("ul.cards", users.map((user) => card(user, users))),
    next_page("users", {cursor}),
  ],
};
