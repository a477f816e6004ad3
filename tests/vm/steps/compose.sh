# Runs compose.yaml under Docker, through a leader kill, a reboot and the loss of all data.
# shellcheck shell=bash
mkdir -p kathikon
cd kathikon || exit

inspect() { docker inspect --format "{{$2}}" "kathikon-node$1-1"; } # NODE FIELD

# The host sees the port of node 1 as 7680.
node_api() { api $((7679 + $1)) "${@:2}"; } # NODE PATH [CURL_ARGUMENT...]

job_state() { node_api "$1" "/v1/jobs/$(</root/job)" | jq -r .state; } # NODE

wait_until_healthy() {
  local node
  for node in 1 2 3; do eventually prints healthy inspect $node .State.Health.Status; done
}

boot_up() {
  local leader other
  start_docker
  # Compiling would take hours here. Without a Makefile, the Containerfile installs the packages that it finds.
  cp -r /mnt/{compose.yaml,deploy} /mnt/build/deb/*.deb .
  follow operations/install 'docker compose up' 's/$/ --detach/'
  wait_until_healthy
  prints 100:101 stat -c %u:%g /var/lib/docker/volumes/kathikon_data1/_data/node/identity
  passed 'docker compose up builds the image, and starts three healthy nodes as user 100'

  node_api 1 /v1/jobs -d '{"worker": "ping"}' | jq -r .id >/root/job
  leader=$(node_api 1 /v1/cluster | jq '.groups[0].leader')
  other=$((leader % 3 + 1))
  docker compose exec --detach node$other kathikon work --max-jobs 1 --exec 'until [ -e /tmp/finish ]; do sleep 1; done'
  eventually prints executing job_state $other
  kill -KILL "$(inspect "$leader" .State.Pid)" # Docker would treat `docker kill` as a deliberate stop.
  docker compose exec node$other touch /tmp/finish
  eventually prints completed job_state "$leader"
  prints 1 inspect "$leader" .RestartCount
  passed 'a running job completes after the leader is killed, and Docker restarts that node'
}

boot_again() {
  local node pids=()
  wait_until_healthy
  eventually prints completed job_state 1
  passed 'the nodes return with their jobs after a reboot'

  # `docker compose unpause` fails if a container exits at once, so signals pause the nodes.
  for node in 1 2 3; do pids+=("$(inspect $node .State.Pid)"); done
  kill -STOP "${pids[@]}"
  rm -r /var/lib/docker/volumes/kathikon_data?/_data/node
  kill -CONT "${pids[@]}"
  for node in 1 2 3; do
    eventually prints 1 inspect $node .RestartCount
    eventually node_api $node /healthz
  done
  docker compose restart
  for node in 1 2 3; do eventually node_api $node /healthz; done
  fails docker compose exec node1 kathikon --timeout 20s enqueue ping
  docker compose logs node1 | grep event=bootstrap_disabled
  passed 'nodes that have lost their data do not form an empty cluster'

  docker compose down --volumes
  docker compose up --detach --no-build
  docker compose exec node1 kathikon --timeout 2m enqueue ping
  passed 'docker compose down --volumes starts over'
}
