# `docker compose up` or `podman compose up` compiles this checkout and starts three nodes, for evaluation. The dashboard is at
# http://localhost:7680/. The nodes' settings are in deploy/container/compose.yaml.
services:
  node1:
    extends: {file: deploy/container/compose.yaml, service: node1}
    # The other nodes use the image that this service builds.
    build: {context: ., dockerfile: deploy/container/Containerfile}
    pull_policy: build
  node2:
    extends: {file: deploy/container/compose.yaml, service: node2}
    pull_policy: never
  node3:
    extends: {file: deploy/container/compose.yaml, service: node3}
    pull_policy: never

volumes:
  data1: {}
  data2: {}
  data3: {}
