import process from "node:process";

// Returns the milliseconds of a monotonic clock. On Bun and Deno, each process's clock starts at zero.
export function now() {
  const time = process.hrtime();
  return time[0] * 1000 + time[1] / 1e6;
}
