# Three nodes on one machine. Every client needs TLS and a token: see ../operate/containers.md.
name: norikv

x-image: &image
  image: norikv:0.2.0
  pull_policy: never

x-node: &node
  <<: *image
  restart: unless-stopped
  stop_grace_period: 30s
  # Unlike the default driver, this one rotates logs.
  logging: { driver: local }
  healthcheck:
    test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7000; printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3; grep --quiet ' 200 ' <&3"]
    interval: 5s
    start_period: 1m

# The volume also holds the CA key and the admin token, so a node mounts only its own directory.
x-volume: &volume { type: volume, source: cluster, target: /var/lib/norikv }

services:
  # Creates the cluster: docker compose run --rm --build init. `up` never runs it, so a lost volume does not become a new cluster.
  init:
    <<: *image
    profiles: [init]
    build: { context: ../.., dockerfile: docs/deploy/Containerfile }
    volumes: [*volume]
    command: ["init", "--nodes", "db1:7000,db2:7000,db3:7000", "--out", "cluster"]
  db1:
    <<: *node
    ports: ["127.0.0.1:7001:7000"]
    volumes: [{ <<: *volume, volume: { subpath: cluster/node-1, nocopy: true } }]
  db2:
    <<: *node
    ports: ["127.0.0.1:7002:7000"]
    volumes: [{ <<: *volume, volume: { subpath: cluster/node-2, nocopy: true } }]
  db3:
    <<: *node
    ports: ["127.0.0.1:7003:7000"]
    volumes: [{ <<: *volume, volume: { subpath: cluster/node-3, nocopy: true } }]
  # Runs one command with the admin token: docker compose run --rm operator cluster status
  operator:
    <<: *image
    profiles: [operator]
    volumes: [{ <<: *volume, volume: { subpath: cluster, nocopy: true } }]
    command: ["cluster", "status"]

volumes:
  cluster:
