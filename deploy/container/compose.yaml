# Three nodes on one machine, for evaluation. For high availability, use three machines instead. This file needs an existing image
# (see Containerfile). The compose.yaml at the top of the source tree also builds the image.
x-node: &node
  image: kathikon
  restart: unless-stopped
  # Docker also restarts a node that has lost its data. That node must not bootstrap an empty cluster, so the container records the
  # loss outside the volume. To start over, run `docker compose down --volumes`.
  entrypoint:
    - sh
    - -c
    - |
      if [ -e /tmp/started ] && [ ! -e "$$KATHIKON_DATA/identity" ]; then touch /tmp/lost; fi
      if [ -e /tmp/lost ]; then export KATHIKON_BOOTSTRAP=no; fi
      until [ -e "$$KATHIKON_DATA/identity" ]; do sleep 1; done && touch /tmp/started &
      exec kathikond "$$@"
    - kathikond
  stop_grace_period: 60s
  mem_limit: 1g
  # Enough open files for the connections that fit in 2 GiB. With a higher mem_limit, use 65536.
  ulimits: {nofile: 16384}
  environment: &environment
    KATHIKON_DATA: /var/lib/kathikon/node
    KATHIKON_MEMBERS: 1=node1:7700 2=node2:7700 3=node3:7700
    KATHIKON_LISTEN_CLIENT: 0.0.0.0:7600
    KATHIKON_LISTEN_HTTP: 0.0.0.0:7680
    KATHIKON_HTTP_HOSTS: host.docker.internal,host.containers.internal
    # Keep this below half of mem_limit, because installing a snapshot briefly doubles the memory for jobs.
    KATHIKON_STATE_MAX: 384M
    KATHIKON_INSECURE: "yes"
    # To keep a rollback open during an upgrade, set this variable to the current feature level in the file .env.
    KATHIKON_HOLD_LEVEL: ${KATHIKON_HOLD_LEVEL:-}
  healthcheck:
    test: [CMD, kathikon, --token-file, /var/lib/kathikon/node/pass, --timeout, 3s, stats]
    interval: 10s
    start_period: 60s

services:
  node1:
    <<: *node
    environment:
      <<: *environment
      KATHIKON_NODE_ID: "1"
      KATHIKON_LISTEN_PEER: 0.0.0.0:7700
      KATHIKON_ADVERTISE_CLIENT: node1:7600
    ports: ["127.0.0.1:7600:7600", "127.0.0.1:7680:7680"]
    volumes: ["data1:/var/lib/kathikon"]
  node2:
    <<: *node
    environment:
      <<: *environment
      KATHIKON_NODE_ID: "2"
      KATHIKON_LISTEN_PEER: 0.0.0.0:7700
      KATHIKON_ADVERTISE_CLIENT: node2:7600
    ports: ["127.0.0.1:7601:7600", "127.0.0.1:7681:7680"]
    volumes: ["data2:/var/lib/kathikon"]
  node3:
    <<: *node
    environment:
      <<: *environment
      KATHIKON_NODE_ID: "3"
      KATHIKON_LISTEN_PEER: 0.0.0.0:7700
      KATHIKON_ADVERTISE_CLIENT: node3:7600
    ports: ["127.0.0.1:7602:7600", "127.0.0.1:7682:7680"]
    volumes: ["data3:/var/lib/kathikon"]

volumes:
  data1: {}
  data2: {}
  data3: {}
