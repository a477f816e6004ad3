#!/usr/bin/env bash
# Runs the examples of docs/guides/nestjs.md in a CommonJS project with NestJS 12 and Jest 30. The script installs these from npm, so
# CI does not run it.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../parts.sh"

mkdir "$scratch/app" && cd "$scratch/app" || exit 1
echo '{"private": true, "jest": {"transform": {"^.+[.](t|j)s$": "ts-jest"}, "testRegex": "spec[.]ts$"}}' >package.json
echo '{"compilerOptions": {"module": "nodenext", "target": "es2023", "strict": true, "experimentalDecorators": true,
  "emitDecoratorMetadata": true, "isolatedModules": true, "skipLibCheck": true, "types": ["node", "jest"], "outDir": "dist"}}' >tsconfig.json
# ts-jest needs the API of TypeScript 6, so the compiler has its own package.
quietly npm install --no-audit --no-fund @nestjs/{common,core,testing}@12 reflect-metadata rxjs {jest,@types/jest}@30 ts-jest@29 \
  typescript@6 @typescript/native@npm:typescript@7 @types/node@26
cp -r "$root/client/javascript" node_modules/kathikon
blocks "$root/docs/guides/nestjs.md" .
sed -i 's/[.]js";$/";/' jobs.ts jobs.spec.ts # as the guide says for CommonJS

cat >mailer.ts <<'TYPESCRIPT'
import {once} from "node:events";
import {setTimeout} from "node:timers/promises";
import {Injectable} from "@nestjs/common";

// Sends SIGTERM during a job, and continues the job only after the shutdown has begun.
@Injectable()
export class Mailer {
  async send(to: string) {
    process.kill(process.pid, "SIGTERM");
    await once(process, "SIGTERM");
    await setTimeout(100);
    console.log(`sent to ${to}`);
  }

  onApplicationShutdown() { console.log("closed"); }
}
TYPESCRIPT
cat >main.ts <<'TYPESCRIPT'
import {NestFactory} from "@nestjs/core";
import {Client} from "kathikon";
import {JobsModule} from "./jobs";

NestFactory.createApplicationContext(JobsModule, {logger: ["error"]}).then((app) =>
  app.enableShutdownHooks().get(Client).enqueue("mail.send", {to: "ada@example.org"}, {id: process.argv[2]}));
TYPESCRIPT

# NestJS consists of ES modules, so `nest new` also starts Jest with this flag.
with_jest() {
  unless_hung node --experimental-vm-modules node_modules/.bin/jest --cacheDirectory "$scratch/jest" --testTimeout $((30000 * factor))
}

# After its hooks, NestJS exits by raising the signal again.
graceful_shutdown() {
  local id=0123456789abcdef0123456789abcdef
  node_modules/@typescript/native/bin/tsc || return 1
  unless_hung node dist/main.js "$id" >printed
  [ $? = 143 ] && printf 'sent to ada@example.org\nclosed\n' | diff - printed &&
    "$kathikon" show "$id" --json | jq -e '.state == "completed" and .errors == []'
}

start_node node
run_parts with_jest graceful_shutdown
