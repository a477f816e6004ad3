#!/usr/bin/env bash
# Generates three TypeScript clients from a node's OpenAPI document, and compiles and runs a program with each. Needs the npm registry.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../parts.sh"
export PATH=$scratch/node_modules/.bin:$PATH

cd "$scratch" && cp "$root"/tests/integration/clients/generated/*.ts . && echo '{"private": true}' >package.json || exit 1
quietly npm install --ignore-scripts --no-audit --no-fund openapi-typescript@7.13 openapi-fetch@0.17 @hey-api/openapi-ts@0.95 \
  swagger-typescript-api@13.14 typescript@5.9 @types/node@20

start_node node
export KTH_URL=http://${node_http[node]} KTH_TOKEN
KTH_TOKEN=$("$kathikon" user set app cluster) || fail 'cannot create the user'
quietly curl -fsS --noproxy '*' -O "$KTH_URL/openapi.yaml"

quietly openapi-typescript openapi.yaml --output generated/paths.ts
quietly openapi-ts --input ./openapi.yaml --output generated/hey
quietly swagger-typescript-api generate --path openapi.yaml --output generated/swagger
quietly tsc --strict --skipLibCheck --target es2022 --module node16 --types node ./*.ts
for program in *.ts; do
  quietly unless_hung node "${program%.ts}.js"
  passed "${program%.ts}"
done
