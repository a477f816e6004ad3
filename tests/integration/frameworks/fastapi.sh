#!/usr/bin/env bash
# A slow check that runs scenario.py and pytest on the newest FastAPI. FastAPI has no generator, and its quickstart is an `app` with one
# route. The directory `fastapi` holds what the guide leaves to the reader. Arguments select parts.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../clients/parts.sh"
conda=$("$root/tests/support/environment" conda python fastapi uvicorn httpx pytest) || fail 'cannot install FastAPI'
export PATH=$conda/bin:$PATH PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1
page=$root/docs/guides/django.md
server=$(grep -o 'uvicorn fastapi_shop:app[a-z0-9 -]*' "$page")

# assemble NAME: creates and enters an application. The guide's route first stores an order, and its handler then finds that order.
assemble() {
  cp -r "$root/tests/integration/frameworks/fastapi" "$scratch/$1" && cd "$scratch/$1" && blocks "$page" "$scratch" || return 1
  sed -e '1i from fastapi import Depends\nfrom application import confirm_order, store_order' \
    -e 's/^\(async def order(email: str\)/\1 = Depends(store_order)/' \
    -e '/^async def confirm(/a \    await confirm_order(email)' "$scratch/fastapi_shop.py" - >fastapi_shop.py <<'PYTHON'

@app.get("/")
async def index():
    return {"shop": "open"}
PYTHON
}

# deploy FLAG...: runs the scenario with the guide's uvicorn command.
deploy() {
  start_node "${PWD##*/}-node"
  /usr/bin/python3 "$root/tests/integration/frameworks/scenario.py" --background --start "$server --port \$PORT" \
    --rows "/usr/bin/sqlite3 orders.sqlite3 'SELECT name FROM orders'" "$@"
}

embedded() {
  assemble embedded && deploy
}

# Uses the form that the example's comment gives for FastAPI 0.93 and later.
lifespan_argument() {
  assemble argument && sed -i 's/^app.router.lifespan_context.*: /app = /' fastapi_shop.py &&
    grep -qx 'app = FastAPI(lifespan=lifespan)' fastapi_shop.py && deploy
}

separate_worker() {
  assemble separate && sed -i /lifespan_context/d fastapi_shop.py && deploy --start "$(grep -o 'python3 -m kathikon fastapi_shop' "$page")"
}

# The supervisor must wait for uvicorn's timeout, the worker's grace period, and two more seconds for the exit.
supervisor_wait() {
  local seconds grace
  seconds=$(tr '\n' ' ' <"$page" | grep -oP 'supervisor must wait \K[0-9]+(?= seconds)') || fail 'the guide does not say how long to wait'
  grace=$(python3 -c 'from kathikon._worker.worker import GRACE; print(round(GRACE))') && [ "$seconds" -ge $((${server##* } + grace + 2)) ]
}

tests() {
  assemble tests && blocks "$root/docs/guides/development.md" "$scratch" && cp "$scratch/conftest.py" . && unless_hung pytest
}

[ $# -gt 0 ] || set -- embedded lifespan_argument separate_worker supervisor_wait tests
run_parts "$@"
