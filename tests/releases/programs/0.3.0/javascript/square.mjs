// A handler in its own module, which the worker runs in a thread or a process.
export default ({n}) => n * n;
