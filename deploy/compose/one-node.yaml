# docker compose -f deploy/compose/one-node.yaml up
# Clients on this machine use localhost:9092, and other containers use broker:19092.
name: tidemark
services:
  broker:
    image: tidemark
    build: ../..
    hostname: broker
    ports: ["127.0.0.1:9092:9092"]
    environment:
      KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://broker:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
    volumes: ["data:/var/lib/kafka/data"]
    stop_grace_period: 90s
    healthcheck:
      test: ["CMD", "tidemark", "probe", "ready", "-b", "localhost:19092"]
      interval: 5s
      start_period: 5m
volumes:
  data:
