#!/bin/sh
# Formats the pod's volume if it is empty, and starts the node. The pod's ordinal is the node id.
set -eu

id=${POD_NAME##*-}
host=$POD_NAME.$POD_DOMAIN
roles=broker
listeners=CLIENT://:9092,INTERNAL://:9093
if [ "$id" -lt "$CONTROLLERS" ]; then
  roles=broker,controller
  listeners=$listeners,CONTROLLER://:9094
fi

case "${NODE_PASSWORD:-}${ADMIN_PASSWORD:-}" in *[!A-Za-z0-9+/_.=-]*)
  echo "the passwords in the SASL secret may contain only letters, digits and + / _ . = -" >&2
  exit 2
esac

node() {
  exec tidemark "$@" --config /etc/tidemark/config/server.properties \
    --set "node.id=$id" --set "process.roles=$roles" --set "listeners=$listeners" \
    --set "advertised.listeners=CLIENT://$host:9092,INTERNAL://$host:9093"
}

# Whether another controller's pod serves a cluster. The status command exits with 1 for an unhealthy cluster.
cluster_exists() {
  for other in $(seq 0 $((CONTROLLERS - 1))); do
    [ "$other" != "$id" ] || continue
    code=0
    timeout 5 tidemark status -b "${POD_NAME%-*}-$other.$POD_DOMAIN:9093" \
      --command-config /etc/tidemark/config/client.properties >/dev/null 2>&1 || code=$?
    [ "$code" -gt 1 ] || return 0
  done
  return 1
}

if [ ! -f /var/lib/kafka/data/log/meta.properties ]; then
  set -- format --cluster-id "$FORMAT_CLUSTER_ID"
  if [ -n "${ADMIN_PASSWORD:-}" ]; then set -- "$@" --add-scram "SCRAM-SHA-512=[name=admin,password=$ADMIN_PASSWORD]"; fi
  # A controller that lost its volume must not vote before it has the committed metadata again.
  if [ "$id" -lt "$CONTROLLERS" ] && cluster_exists; then
    echo "the cluster exists and the volume is empty: formatting a replacement"
    set -- "$@" --replacement
  fi
  (node "$@")
fi
node
