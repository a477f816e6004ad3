// A handler that collects its job's upstream results. It can also run in a separate thread or process.
export default async ({partial}, job) => {
  const before = await job.before({partial});
  const made = [];
  for await (const {state, result, error} of before) made.push(error || `${state}: ${result}`);
  return [before.state || "", made.join(", "), before.gone];
};
