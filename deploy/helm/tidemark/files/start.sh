#!/bin/sh
# Formats the pod's volume if it is empty, and starts the node. The pod's ordinal is the node id.
# During an upgrade, a pod of the previous revision may run this script without the newer variables.
set -eu

data=/var/lib/kafka/data
id=${POD_NAME##*-}
host=$POD_NAME.$POD_DOMAIN
roles=broker
listeners=CLIENT://:9092,INTERNAL://:9093
advertised=CLIENT://$host:9092,INTERNAL://$host:9093

fail() {
  echo "$*" >&2
  exit 2
}

if [ "$id" -lt "$CONTROLLERS" ]; then
  roles=broker,controller
  listeners=$listeners,CONTROLLER://:9094
fi

if [ -n "${EXTERNAL_PORT:-}" ]; then
  if [ -n "${EXTERNAL_HOSTS:-}" ]; then
    external=$(echo "$EXTERNAL_HOSTS," | cut -d, -f$((id + 1)))
    [ -n "$external" ] || fail "external.hosts has no entry for pod $id"
  elif [ -n "${EXTERNAL_DOMAIN:-}" ]; then
    external=$POD_NAME.$EXTERNAL_DOMAIN
  else
    case $HOST_IP in *:*) external=[$HOST_IP] ;; *) external=$HOST_IP ;; esac
  fi
  port=$EXTERNAL_PORT
  if [ "$EXTERNAL_TYPE" = NodePort ]; then port=$((port + 1 + id)); fi
  listeners=$listeners,EXTERNAL://:9095
  advertised=$advertised,EXTERNAL://$external:$port
fi

rack=
if [ -n "${RACK_LABEL:-}" ]; then
  rack=${POD_RACK-$(cat /etc/tidemark/rack/rack)}
  [ -n "$rack" ] || fail "racks.enabled is set, but neither the pod nor its machine has the label $RACK_LABEL"
fi

case "${NODE_PASSWORD:-}${ADMIN_PASSWORD:-}" in *[!A-Za-z0-9+/_.=-]*)
  fail "the passwords in the SASL secret may contain only letters, digits and + / _ . = -"
esac

node() {
  exec tidemark "$@" --config /etc/tidemark/config/server.properties \
    --set "node.id=$id" --set "process.roles=$roles" --set "listeners=$listeners" \
    --set "advertised.listeners=$advertised" ${rack:+--set "broker.rack=$rack"}
}

responds() {
  tidemark probe health -b "${POD_NAME%-*}-$1.$POD_DOMAIN:9093" \
    --command-config /etc/tidemark/config/client.properties >/dev/null 2>&1
}

# BEGIN extraVolumes
# The chart includes these sections only if a pod has several volumes.
has_used_volume=
has_empty_volume=
for volume in "$data"-*; do
  if [ -f "$volume/log/meta.properties" ]; then has_used_volume=yes; else has_empty_volume=yes; fi
done
if [ ! -f $data/log/meta.properties ] && [ -n "$has_used_volume" ] && [ "$CONTROLLERS" = 1 ] && [ "$id" = 0 ]; then
  fail "the only controller's first volume is empty, but another one has data:" \
    "restore the volume, or delete all volumes to start a new cluster"
fi

# END extraVolumes
# The only controller has no voter to fetch the metadata from, so on an empty volume it would make the brokers
# forget all topics. A new broker waits for the controller. So a broker that runs before it has data.
brokers=/etc/tidemark/config/brokers-of-only-controller
if [ ! -f $data/log/meta.properties ] && [ -f $brokers ]; then
  if [ "$id" = 0 ]; then
    deadline=$(($(date +%s) + 10))
    while [ "$(date +%s)" -lt "$deadline" ]; do
      for other in $(seq $(($(cat $brokers) - 1))); do
        ! responds "$other" || fail "the only controller's volume is empty, but broker $other has data:" \
          "restore the volume, or delete all volumes to start a new cluster"
      done
      sleep 1
    done
  else
    echo "the volume is empty: waiting for the controller"
    until responds 0; do sleep 1; done
  fi
fi

if [ ! -f $data/log/meta.properties ]; then
  set -- format --cluster-id="$FORMAT_CLUSTER_ID"
  if [ -n "${ADMIN_PASSWORD:-}" ]; then set -- "$@" --add-scram "SCRAM-SHA-512=[name=admin,password=$ADMIN_PASSWORD]"; fi
  # A pod cannot tell a new cluster from a lost volume while the other pods are unreachable. So a controller
  # never votes before it has contacted the other controllers.
  if [ "$id" -lt "$CONTROLLERS" ]; then
    echo "the volume is empty: formatting a replacement, which waits for the other controllers"
    set -- "$@" --replacement
  fi
  # BEGIN extraVolumes
  if [ "$id" -ge "$CONTROLLERS" ] && [ -n "$has_used_volume" ]; then set -- "$@" --replacement; fi
  has_empty_volume=
  # END extraVolumes
  (node "$@")
  rm -f $data/controllers
fi

# The templates reject these changes too, but not in a rollback, a reinstallation or a tool that only renders them.
formatted=$(sed -n 's/^cluster\.id=//p' $data/log/meta.properties)
[ "$formatted" = "$FORMAT_CLUSTER_ID" ] ||
  fail "the volume belongs to cluster $formatted, not $FORMAT_CLUSTER_ID: set clusterId=$formatted"
if [ -s $data/controllers ]; then
  controllers=$(cat $data/controllers)
  [ "$controllers" = "$CONTROLLERS" ] ||
    fail "the volume belongs to a cluster with controllers=$controllers, which cannot change to $CONTROLLERS"
else
  # A node must also start on a full volume.
  echo "$CONTROLLERS" >$data/controllers || true
fi
# BEGIN extraVolumes
# Kubernetes starts no pod without its mounts, so an empty volume is new. A volume that fails stays offline.
if [ -n "$has_empty_volume" ]; then
  (node format --ignore-formatted) || echo "starting without the volumes that cannot be formatted" >&2
fi
# END extraVolumes
node
