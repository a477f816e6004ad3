// Formats timestamps in local time or in UTC. The user's choice is saved in localStorage.
import {el} from "./dom.js";
import {now} from "./api.js";
import {span} from "./words.js";

export const clock = {
  utc: localStorage.getItem("utc") === "yes",
  turn() {
    clock.utc = !clock.utc;
    localStorage.setItem("utc", clock.utc ? "yes" : "no");
  },
};

function parts(at_ms) {
  const offset_min = clock.utc ? 0 : -new Date(at_ms).getTimezoneOffset();
  const [day, time] = new Date(at_ms + offset_min * 60000).toISOString().split(/[T.]/);
  return {day, time, offset_min};
}

// Returns the UTC offset at the given time, such as "UTC+1" or "UTC-3:30".
export function zone_name(at_ms = now()) {
  const {offset_min} = parts(at_ms);
  if (offset_min === 0) return "UTC";
  const minutes = Math.abs(offset_min);
  return "UTC" + (offset_min < 0 ? "−" : "+") + Math.floor(minutes / 60) + (minutes % 60 ? ":" + String(minutes % 60).padStart(2, "0") : "");
}

// Formats a time in the given time zone, such as "Mon 2026-12-21 02:30".
export function in_zone(at_ms, zone, has_seconds) {
  const options = {timeZone: zone || "UTC", weekday: "short", year: "numeric", month: "2-digit", day: "2-digit", hour: "2-digit", minute: "2-digit",
    second: "2-digit", hourCycle: "h23"};
  const part = Object.fromEntries(new Intl.DateTimeFormat("en", options).formatToParts(at_ms).map(({type, value}) => [type, value]));
  return `${part.weekday} ${part.year}-${part.month}-${part.day} ${part.hour}:${part.minute}${has_seconds ? ":" + part.second : ""}`;
}

// Formats a time of day, such as "14:02:11". Includes the date unless it is today.
export function clock_text(at_ms) {
  const at = parts(at_ms);
  return at.day === parts(now()).day ? at.time : at.day + " " + at.time;
}

export const until = (at_ms) => (!at_ms ? "–" : at_ms > now() ? span(at_ms - now()) : "a moment");

export function when(at_ms, text) {
  if (!at_ms) return "–";
  const at = parts(at_ms);
  return el("time", {datetime: new Date(at_ms).toISOString(), title: `${at.day} ${at.time} ${zone_name(at_ms)}`},
    text || clock_text(at_ms));
}
