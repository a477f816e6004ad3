// A CPU-bound handler that runs in a separate thread.
import process from "node:process";

export default async ({below}, job) => {
  if (below < 0) for (;;);
  if (below === 0) process.exit(3);
  job.progress(50, "half");
  let sum = 0;
  for (let i = 0; i < below; i++) sum += i;
  return sum;
};
