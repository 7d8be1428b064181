#!/bin/sh
# Decommissions the brokers with an id of $2 or more. Fails if one still has replicas afterwards, or if the brokers
# at $1 do not respond.
set -eu

servers=$1 kept=$2
cluster() { tidemark cluster "$@" -b "$servers" --command-config /etc/tidemark/config/client.properties; }

brokers=$(cluster brokers --output json)
leaving=$(echo "$brokers" | awk -v kept="$kept" '$1 == "\"broker\":" && $2 + 0 >= kept { printf "%s%d", comma, $2; comma = "," }')
# The command fails on a release without the balancer, whose brokers the operator may have drained.
if [ -n "$leaving" ] && cluster decommission "$leaving" --execute; then exit 0; fi

echo "$brokers" | awk -v kept="$kept" '
  $1 == "\"broker\":" { id = $2 + 0 }
  $1 == "\"replicas\":" {
    listed = 1
    if (id >= kept && $2 + 0 > 0) {
      print "broker " id " still has " $2 + 0 " replicas: drain it before you lower replicas"
      failed = 1
    }
  }
  END { exit failed || !listed }'
