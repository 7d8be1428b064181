#!/bin/sh
# Writes the label $RACK_LABEL of the pod's machine to a file for start.sh.
set -eu

account=/etc/tidemark/account
case $KUBERNETES_SERVICE_HOST in *:*) api=[$KUBERNETES_SERVICE_HOST] ;; *) api=$KUBERNETES_SERVICE_HOST ;; esac
machine=$(echo "Authorization: Bearer $(cat $account/token)" |
  curl --silent --show-error --fail --globoff --max-time 30 --cacert $account/ca.crt --header @- \
    "https://$api:$KUBERNETES_SERVICE_PORT/api/v1/nodes/$NODE_NAME?pretty=true")
rack=$(echo "$machine" | sed -n "/^    \"labels\": {/,/}/s|^ *\"$RACK_LABEL\": \"\\(.*\\)\".*|\\1|p")
if [ -z "$rack" ]; then
  echo "racks.enabled is set, but the machine $NODE_NAME has no label $RACK_LABEL" >&2
  exit 2
fi
echo "$rack" >/etc/tidemark/rack/rack
