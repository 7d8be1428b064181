# docker compose -f deploy/compose/three-nodes.yaml up
# Clients on this machine use localhost:9092, 9093 and 9094. Other containers use broker-1:19092 and so on.
name: tidemark

x-node: &node
  image: tidemark
  stop_grace_period: 90s
  healthcheck:
    test: ["CMD", "tidemark", "probe", "ready", "-b", "localhost:19092"]
    interval: 5s
    start_period: 5m

x-settings: &settings
  CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:19093,2@broker-2:19093,3@broker-3:19093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:19093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  broker-1:
    <<: *node
    build: ../..
    hostname: broker-1
    ports: ["127.0.0.1:9092:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://broker-1:19092
    volumes: ["data-1:/var/lib/kafka/data"]
  broker-2:
    <<: *node
    pull_policy: never
    hostname: broker-2
    ports: ["127.0.0.1:9093:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9093,INTERNAL://broker-2:19092
    volumes: ["data-2:/var/lib/kafka/data"]
  broker-3:
    <<: *node
    pull_policy: never
    hostname: broker-3
    ports: ["127.0.0.1:9094:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,INTERNAL://broker-3:19092
    volumes: ["data-3:/var/lib/kafka/data"]

volumes:
  data-1:
  data-2:
  data-3:
