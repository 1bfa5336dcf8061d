# Boots the system in a directory without a network, and exits when it stops. Run this in a new mount namespace.
# Usage: sh boot-systemd.sh DIRECTORY [NSPAWN_OPTION ...]
set -eu
# The host may not run systemd, so this script creates the container's cgroup. On a host with both
# cgroup versions, nspawn uses the same path in two hierarchies.
path=$(sed -n 's/^0:://p' /proc/self/cgroup)/parley-test-$$
hierarchies=/sys/fs/cgroup
[ ! -d /sys/fs/cgroup/unified ] || hierarchies='/sys/fs/cgroup/unified /sys/fs/cgroup/systemd'
trap 'for top in $hierarchies; do find "$top$path" -depth -type d -delete; done' EXIT
# After an interrupt, wait for the container to stop, and then clean up.
trap : INT TERM
mount -t tmpfs none /run
(
  for top in $hierarchies; do
    mkdir -p "$top$path"
    echo 0 >"$top$path/cgroup.procs"
  done
  export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
  exec systemd-nspawn --boot --register=no --keep-unit --private-network --link-journal=no --resolv-conf=off \
    --console=read-only --machine=chat --directory "$@"
)
