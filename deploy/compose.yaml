# Three nodes behind HAProxy, with Prometheus, on one machine. Use it to try failures. In production, run the nodes on three
# machines (fastqueue.service or kubernetes.yaml).
#
#   cd deploy && cp compose.env.example .env    # fill in the two secrets
#   docker compose up --build --detach
#   curl http://127.0.0.1:9080/readyz
name: fastqueue

x-node: &node
  image: fastqueue
  # n1 builds the image for all nodes.
  pull_policy: never
  # All nodes have the same command. They find each other and create one cluster.
  # With --metrics-open, Prometheus needs no credentials. HAProxy blocks /metrics for everybody else.
  command:
    - serve
    - --peers=n1:9081,n2:9081,n3:9081
    - --http-addr=0.0.0.0:9080
    - --cluster-addr=0.0.0.0:9081
    # Everybody on this machine can create a user. Remove this line before you publish HAProxy's port to a network, because
    # every client could then register and create queues.
    - --registration=open
    # The traffic does not leave this machine. Use --tls-cert and --tls-key instead if HAProxy runs on another one.
    - --plain-http
    # The address of HAProxy. The nodes take the client's address from its X-Forwarded-For header.
    - --trusted-proxies=10.253.90.14
    - --metrics-open
  # If the disk is full, the node exits with code 75. After the restart it waits for free space.
  restart: unless-stopped
  stop_grace_period: 40s
  read_only: true
  # For "restore --check".
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  logging: &logging
    # Podman lacks Docker's driver "local".
    driver: json-file
    options: {max-size: 20m, max-file: "5"}

x-environment: &environment
  FASTQUEUE_JOIN_TOKEN: ${FASTQUEUE_JOIN_TOKEN:?is not set - create one with "openssl rand -base64 32" and add it to deploy/.env}
  FASTQUEUE_ADMIN_PASSWORD: ${FASTQUEUE_ADMIN_PASSWORD:?is not set - choose the first password of the user admin and add it to deploy/.env}

services:
  n1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    environment:
      <<: *environment
      FASTQUEUE_NODE_NAME: n1
      FASTQUEUE_ADVERTISE_HTTP: n1:9080
      FASTQUEUE_ADVERTISE_CLUSTER: n1:9081
    volumes: ["n1:/data"]
  n2:
    <<: *node
    environment:
      <<: *environment
      FASTQUEUE_NODE_NAME: n2
      FASTQUEUE_ADVERTISE_HTTP: n2:9080
      FASTQUEUE_ADVERTISE_CLUSTER: n2:9081
    volumes: ["n2:/data"]
  n3:
    <<: *node
    environment:
      <<: *environment
      FASTQUEUE_NODE_NAME: n3
      FASTQUEUE_ADVERTISE_HTTP: n3:9080
      FASTQUEUE_ADVERTISE_CLUSTER: n3:9081
    volumes: ["n3:/data"]

  haproxy:
    image: haproxy:2.6
    depends_on: [n1, n2, n3]
    # Only this machine can connect, because HAProxy speaks plain HTTP until you add a certificate to haproxy.cfg.
    ports: ["127.0.0.1:9080:9080"]
    networks: {default: {ipv4_address: 10.253.90.14}}
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    restart: unless-stopped
    ulimits:
      nofile: 131072
    logging: *logging

  prometheus:
    image: prom/prometheus:v2.42.0
    depends_on: [n1, n2, n3]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus:/prometheus
    restart: unless-stopped
    logging: *logging

networks:
  default:
    ipam:
      config: [{subnet: 10.253.90.0/28}]

volumes:
  n1:
  n2:
  n3:
  prometheus:
