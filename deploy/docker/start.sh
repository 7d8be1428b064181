#!/bin/sh
# Starts a node in a container, with the settings that the apache/kafka image would read: a mounted file, and
# the KAFKA_* variables, which override it.
set -eu

file=/mnt/shared/config/server.properties
if [ -f "$file" ]; then set -- --config "$file" "$@"; fi

file_sets() { [ -f "$file" ] && grep -Eq "^[[:space:]]*($1)[[:space:]]*[=:]" "$file"; }

if [ -z "${KAFKA_LOG_DIRS:-}${KAFKA_LOG_DIR:-}" ] && ! file_sets 'log\.dirs?'; then
  export KAFKA_LOG_DIRS=/var/lib/kafka/data
fi
# The default listener is on loopback, which a published port does not reach.
if [ -z "${KAFKA_LISTENERS:-}${KAFKA_ADVERTISED_LISTENERS:-}" ] && ! file_sets listeners; then
  export KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092
  file_sets 'advertised\.listeners' || export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092
fi

exec tidemark --settings-from-env "$@"
