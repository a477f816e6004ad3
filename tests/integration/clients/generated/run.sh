#!/usr/bin/env bash
# Generates three TypeScript clients and a C# client from a node's OpenAPI document, and compiles and runs a program with each.
# Needs the npm registry and micromamba.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../parts.sh"
export PATH=$scratch/node_modules/.bin:$PATH

cd "$scratch" && cp "$root"/tests/integration/clients/generated/*.{ts,cs} . && echo '{"private": true}' >package.json || exit 1
# openapi-typescript needs the API of TypeScript 5, so the compiler has its own package.
quietly npm install --ignore-scripts --no-audit --no-fund openapi-typescript@7.13 openapi-fetch@0.17 @hey-api/openapi-ts@0.99 \
  swagger-typescript-api@13.15 typescript@5.9 @typescript/native@npm:typescript@7 @types/node@26 nswag@14.8

start_node node
export KTH_URL=http://${node_http[node]} KTH_TOKEN
quietly "$kathikon" user set anonymous cluster
KTH_TOKEN=$("$kathikon" user set app cluster) || fail 'cannot create the user'
quietly curl -fsS --noproxy '*' -O "$KTH_URL/openapi.yaml"

quietly openapi-typescript openapi.yaml --output generated/paths.ts
quietly openapi-ts --input ./openapi.yaml --output generated/hey
quietly swagger-typescript-api generate --path openapi.yaml --output generated/swagger
quietly node_modules/@typescript/native/bin/tsc --strict --skipLibCheck --target es2022 --module node16 --types node ./*.ts
for program in *.ts; do
  quietly unless_hung node "${program%.ts}.js"
  passed "${program%.ts}"
done

# The compiler runs without a project, so the check needs no NuGet packages.
quietly micromamba create --yes --prefix "$scratch/dotnet" --override-channels --channel conda-forge dotnet-sdk=10 dotnet-aspnetcore=10
export DOTNET_ROOT=$scratch/dotnet/lib/dotnet DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
PATH=$DOTNET_ROOT:$PATH
nswag=node_modules/nswag/bin/binaries/Net100
quietly dotnet "$nswag/dotnet-nswag.dll" openapi2csclient /input:openapi.yaml /output:generated/Client.cs /namespace:Kathikon \
  /GenerateOptionalPropertiesAsNullable:true /GenerateOptionalParameters:true
quietly cp "$nswag/Newtonsoft.Json.dll" .
libraries=(Newtonsoft.Json.dll "$DOTNET_ROOT"/packs/Microsoft.NETCore.App.Ref/*/ref/net10.0/*.dll)
quietly dotnet "$DOTNET_ROOT"/sdk/*/Roslyn/bincore/csc.dll -warn:0 -out:nswag.dll "${libraries[@]/#/-r:}" generated/Client.cs nswag.cs
echo '{"runtimeOptions": {"framework": {"name": "Microsoft.NETCore.App", "version": "10.0.0"}}}' >nswag.runtimeconfig.json
quietly unless_hung dotnet nswag.dll
passed nswag
