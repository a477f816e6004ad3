// Polling. It pauses while the tab is hidden, backs off after failures, and never runs two requests of one task at once.

const PACE_MS = 2000;
const PACE_MS_MAX = 30000;
const BEAT_MS = 1000;
const SLEPT_MS = 5000;

// Detects that the computer has slept. Its pending requests will never complete, and the browser may not fire visibilitychange.
let beat_ms = Date.now();
setInterval(() => {
  const has_slept = Date.now() - beat_ms > SLEPT_MS;
  beat_ms = Date.now();
  if (has_slept) document.dispatchEvent(new Event("visibilitychange"));
}, BEAT_MS);

// Calls task(signal) every pace_ms until stop() is called. again() calls the task immediately. pace_ms can also be a function
// of the time that the last call took.
export function poll(task, pace_ms = PACE_MS) {
  let timer = 0;
  let asked = null; // The AbortController of the pending call.
  let failures = 0;
  let is_over = false;

  function turn() {
    clearTimeout(timer);
    if (is_over || document.hidden) return;
    if (asked) asked.abort();
    const mine = new AbortController();
    const began_ms = Date.now();
    asked = mine;
    const then = (good, took_ms) => mine === asked && !is_over && rest(good, took_ms);
    // A node that does not respond has no load to be spared, so the poll notices its return at the usual pace.
    task(mine.signal).then(() => then(true, Date.now() - began_ms), (error) => then(Boolean(error.is_silent), error.is_silent ? 0 : Date.now() - began_ms));
  }
  function rest(good, took_ms) {
    asked = null;
    failures = good ? 0 : failures + 1;
    const rest_ms = typeof pace_ms === "function" ? pace_ms(took_ms) : pace_ms;
    timer = setTimeout(turn, good ? rest_ms : Math.min(rest_ms * 2 ** failures, PACE_MS_MAX));
  }
  function on_seen() {
    if (document.hidden) return;
    failures = 0;
    turn();
  }
  document.addEventListener("visibilitychange", on_seen);
  turn();
  return {
    again: turn,
    stop() {
      is_over = true;
      clearTimeout(timer);
      if (asked) asked.abort();
      document.removeEventListener("visibilitychange", on_seen);
    },
  };
}
