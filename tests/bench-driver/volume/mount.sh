#!/bin/bash
# Mounts a new file system at DIR/fs, on a loop device whose backing file volume.c serves. Prints "ready", and
# removes the mounts and DIR when standard input closes, which also happens if the caller is killed.
# Usage: mount.sh DIR ext4|xfs READ_AHEAD_KIB MIB LATENCY_US JITTER_US IOPS MIB_PER_S
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
dir=$1 file_system=$2 read_ahead_kib=$3
shift 3

remove() {
  set +e
  ! mountpoint -q "$dir/fs" || umount --lazy "$dir/fs"
  if [ -n "${device:-}" ]; then
    # A loop device keeps these settings for its next user.
    echo 'write back' >"$queue/write_cache"
    echo "$old_read_ahead_kib" >"$queue/read_ahead_kb"
    losetup --detach "$device"
  fi
  ! mountpoint -q "$dir/fuse" || umount --lazy "$dir/fuse"
  wait
  rm -rf --one-file-system "$dir"
}

mkdir "$dir" "$dir/fuse" "$dir/fs"
trap remove EXIT
cc -O2 -Wall -D_FILE_OFFSET_BITS=64 -o "$dir/volume" "$(dirname "$0")/volume.c" -lfuse3 -lm
# A real volume does not wait for a core.
nice -n -20 "$dir/volume" "$dir/fuse" "$@" >&2 &
until mountpoint -q "$dir/fuse"; do
  kill -0 $!
  sleep 0.05
done

device=$(losetup --find --show --direct-io=on "$dir/fuse/disk")
queue=/sys/block/${device#/dev/}/queue
old_read_ahead_kib=$(<"$queue/read_ahead_kb")
echo 'write through' >"$queue/write_cache"
echo "$read_ahead_kib" >"$queue/read_ahead_kb"
case $file_system in
  ext4) mkfs.ext4 -q -m 0 -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 "$device" ;;
  xfs) mkfs.xfs -q -K "$device" ;;
esac >&2
mount -o noatime "$device" "$dir/fs"
echo ready
read -r _ || true
