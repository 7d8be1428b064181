#!/bin/sh
# Starts a node in a container, with the settings that the images of Apache and Bitnami would read: a mounted file,
# and the KAFKA_* variables. The binary adds the image's defaults after it has read both.
set -eu

refuse() {
  echo "tidemark-start: $1" >&2
  exit 2
}

names_file=no
for argument; do
  case $argument in
    -c* | --config | --config=*) names_file=yes ;;
    *=*) ;;
    *.properties) names_file=yes ;;
  esac
done

# The image has none of these files, so one that exists was mounted.
file=
for dir in /mnt/shared/config "${KAFKA_MOUNTED_CONF_DIR:-/bitnami/kafka/config}" /opt/bitnami/kafka/config \
  /opt/kafka/config /etc/kafka /etc/kafka/docker /etc/tidemark; do
  [ "$names_file" = no ] || break
  if [ -d "$dir" ] && [ ! -x "$dir" ]; then refuse "user $(id -u) cannot look for server.properties in $dir"; fi
  found=$dir/server.properties
  if [ ! -e "$found" ] && [ ! -L "$found" ]; then continue; fi
  if [ -n "$file" ] && ! cmp -s "$file" "$found"; then refuse "$file and $found differ: mount only one of them"; fi
  file=$found
done
if [ -n "$file" ]; then set -- --config "$file" "$@"; fi

# A volume at Bitnami's path holds the data, unless the node already has its data in the default directory.
export TIDEMARK_IMAGE_DATA=/var/lib/kafka/data
if [ ! -e "$TIDEMARK_IMAGE_DATA/meta.properties" ] &&
  { [ -e /bitnami/kafka/data/meta.properties ] || grep -Eq '^([^ ]+ ){4}/bitnami(/kafka(/data)?)? ' /proc/self/mountinfo; }; then
  TIDEMARK_IMAGE_DATA=/bitnami/kafka/data
fi

if [ -n "$(ls -A /docker-entrypoint-initdb.d 2>/dev/null)" ]; then
  echo "tidemark-start: the scripts in /docker-entrypoint-initdb.d are not run" >&2
fi

exec tidemark --settings-from-env "$@"
