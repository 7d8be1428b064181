#!/bin/sh
# Usage: write-orders.sh [PARTITION...]
# Writes the input of the consumers, the numbers 0 to 99, to each partition of `orders`. The default is 0.
set -e
for partition in "${@:-0}"; do
  seq 0 99 | kcat -P -b "$KAFKA_BOOTSTRAP_SERVERS" -t orders -p "$partition" -X batch.num.messages=10 -X max.in.flight=1
done
