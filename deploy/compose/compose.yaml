# Runs three servers on one machine, each in its own container. docs/start/install.md has the steps. The servers don't
# use TLS, so their ports are published only on 127.0.0.1. A fourth container, bootstrap, creates the cluster and exits.
#
# All servers read settings/driftless.yaml at startup. Volumes belong to a Compose project, so a different project name gives
# you a separate cluster.
#
# Set VERSION if the image's tag is not "latest". Without BuildKit, build the image with `go run ./tools/release --images`, and
# load it from dist/ with `docker load --input FILE`, which prints the tag.
x-server: &server
  image: driftless:${VERSION:-latest}
  command: [serve, --config=/etc/driftless/driftless.yaml]
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s

x-environment: &environment
  XDG_STATE_HOME: /etc

services:
  server1:
    <<: *server
    environment: {<<: *environment, DRIFTLESS_ADVERTISE: "server1:7400", DRIFTLESS_PEER_ADVERTISE: "server1:7300"}
    ports: ["127.0.0.1:7401:7400"]
    volumes: ["data1:/data", "./settings:/etc/driftless:ro"]
  server2:
    <<: *server
    environment: {<<: *environment, DRIFTLESS_ADVERTISE: "server2:7400", DRIFTLESS_PEER_ADVERTISE: "server2:7300"}
    ports: ["127.0.0.1:7402:7400"]
    volumes: ["data2:/data", "./settings:/etc/driftless:ro"]
  server3:
    <<: *server
    environment: {<<: *environment, DRIFTLESS_ADVERTISE: "server3:7400", DRIFTLESS_PEER_ADVERTISE: "server3:7300"}
    ports: ["127.0.0.1:7403:7400"]
    volumes: ["data3:/data", "./settings:/etc/driftless:ro"]

  # This service bootstraps an empty cluster if all volumes are new, and otherwise leaves the cluster alone. The volumes
  # are new at the first start, after 'down --volumes', and under a different Compose project name, which defaults to
  # the name of this directory.
  bootstrap:
    image: driftless:${VERSION:-latest}
    command: [cluster, bootstrap, --once=compose, --timeout=1m, "1=server1:7400", "2=server2:7400", "3=server3:7400"]
    environment: *environment
    read_only: true
    cap_drop: [ALL]
    volumes: ["./settings:/etc/driftless:ro"]

volumes:
  data1:
  data2:
  data3:
