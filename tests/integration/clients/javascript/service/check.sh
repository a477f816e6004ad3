# Checks a build of the service in this directory against the node in KATHIKON_NODES.
# shellcheck shell=bash disable=SC2154 # common.sh sets the variables.

has_progress() {
  "$kathikon" show "$1" --json | jq -e .progress >/dev/null
}

# posts BODY RESPONSE: the service on $port answers an order with this response.
posts() {
  local response
  response=$(unless_hung curl -s --json "$1" "127.0.0.1:$port/orders")
  [ "$response" = "$2" ] || { echo "the response to $1 is $response instead of $2"; return 1; }
}

# check_service HANDLER_MODULE COMMAND...: the service processes an order. At SIGTERM, a handler function, a thread and a process
# all see the shutdown and finish their jobs, and the service exits with code 0.
check_service() {
  local service task id ids=()
  pick_port
  INVOICE_MODULE=$1 PORT=$port "${@:2}" &
  service=$!
  within 60 listens "$port" && posts '[{"item": "tea", "cents": 300}, {"item": "cup", "cents": 900}]' '{"invoice":"total: 1200"}' &&
    posts 7 '{"error":"JobFailed"}' || return 1
  for task in reindex compact sweep; do ids+=("$("$kathikon" enqueue "shop.$task" --queue maintenance --args '{}')"); done
  for id in "${ids[@]}"; do within 60 has_progress "$id" || { "$kathikon" show "$id"; return 1; }; done
  if [ "$2" = tsx ]; then # That command kills a child that takes over 30 ms to confirm a forwarded signal.
    kill -TERM "$(pgrep -P "$service" -f "$3")"
  else
    kill -TERM "$service"
  fi
  for id in "${ids[@]}"; do
    unless_hung "$kathikon" wait "$id" >/dev/null && "$kathikon" show "$id" --json | jq -e '.result | fromjson == "saved"' >/dev/null || return 1
  done
  unless_hung tail --pid "$service" -s 0.1 -f /dev/null && wait "$service"
}
