#!/bin/sh
# Fails if a broker with an id of $2 or more has replicas, or if the brokers at $1 do not respond.
set -eu

brokers=$(tidemark cluster brokers --output json -b "$1" --command-config /etc/tidemark/config/client.properties)
echo "$brokers" | awk -v kept="$2" '
  $1 == "\"broker\":" { id = $2 + 0 }
  $1 == "\"replicas\":" {
    listed = 1
    if (id >= kept && $2 + 0 > 0) {
      print "broker " id " still has " $2 + 0 " replicas: drain it before you lower replicas"
      failed = 1
    }
  }
  END { exit failed || !listed }'
