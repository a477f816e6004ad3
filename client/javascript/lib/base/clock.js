import process from "node:process";

export const timerMsMax = 2 ** 31 - 1; // Node.js turns a longer timer into 1 ms

// Returns the milliseconds of a monotonic clock. On Bun and Deno, each process's clock starts at zero.
export function now() {
  const time = process.hrtime();
  return time[0] * 1000 + time[1] / 1e6;
}
