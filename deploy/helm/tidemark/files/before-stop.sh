#!/bin/sh
# Delays the pod's SIGTERM by at most $1 seconds while a controller, broker or replica is down or lagging.
# A rolling update of a Parallel StatefulSet does not wait for unready pods with lower ordinals.
set -eu

deadline=$(($(date +%s) + $1))
while [ "$(date +%s)" -lt "$deadline" ] && [ ! -f /etc/tidemark/config/stopped ]; do
  code=0
  timeout 20 tidemark status -b "$POD_NAME.$POD_DOMAIN:9093" \
    --command-config /etc/tidemark/config/client.properties >/dev/null 2>&1 || code=$?
  # 1 is an unhealthy cluster. After any other error this node serves no requests, so it may stop.
  [ "$code" = 1 ] || break
  sleep 2
done
