// A handler that starts a child process and leaves it running.
import {spawn} from "node:child_process";

export default async () => spawn("sleep", ["600"], {stdio: "ignore"}).pid;
