# shellcheck shell=bash
# Debian machines for the checks that source this file. Each is a folder with systemd and namespaces of its own.
# Needs root.

for name in "${!LIMPET_@}"; do unset "$name"; done
((EUID == 0)) || { echo "${0##*/}: run it as root" >&2; exit 1; }
command -v debootstrap >/dev/null || apt-get -qy install --no-install-recommends debootstrap >/dev/null

work=$(mktemp -d)
machine="" booted=() group=/sys/fs/cgroup
[[ -e $group/cgroup.procs ]] || group=$group/unified # where version 1 is used beside it
group+=/limpet-check-$$
clean() {
  for pid in "${booted[@]}"; do kill -KILL "$pid" && wait "$pid" || true; done 2>/dev/null
  [[ ! -d $group ]] || for _ in {1..50}; do # until the last process has ended
    find "$group" -depth -type d -exec rmdir {} + 2>/dev/null && break
    sleep 0.1
  done
  rm -rf --one-file-system "$work"
}
trap clean EXIT

say() { printf '\n== %s\n' "$*"; }

# create FOLDER makes a new machine, whose name is that of the folder.
create() {
  local base=tmp/debian # stays for the next time
  if [[ ! -d $base ]]; then
    mkdir -p tmp
    rm -rf "$base.part"
    debootstrap --variant=minbase --include=systemd-sysv,dbus,sudo,iproute2,openssl,ca-certificates,redis-server bookworm "$PWD/$base.part" >"$work/debootstrap" ||
      { tail "$work/debootstrap"; exit 1; }
    mv "$base.part" "$base"
  fi
  cp -a "$base/." "$1"
  echo "${1##*/}" >"$1/etc/hostname"
  echo 127.0.0.1 localhost "${1##*/}" >"$1/etc/hosts"
}

# boot FOLDER ADDRESS... starts systemd as the first process of namespaces that have that folder only, and sets machine.
boot() {
  local own=$group/${1##*/}
  mkdir -p "$own"
  # shellcheck disable=SC2016
  unshare --mount --pid --fork --kill-child --uts --ipc --net bash -euc '
    echo $$ >"$2/cgroup.procs"
    exec unshare --cgroup bash -euc "$3" boot "$1" "${@:4}"' boot "$1" "$own" '
      mount --make-rprivate /
      mount --bind "$1" "$1"
      cd "$1"
      mount -t proc proc proc
      mount -t sysfs -o ro sysfs sys
      mount -t tmpfs tmpfs sys/fs/cgroup
      mount -t cgroup2 cgroup2 sys/fs/cgroup
      mount -t tmpfs tmpfs run
      mount -t tmpfs -o mode=755 tmpfs dev
      for d in null zero full random urandom tty; do touch dev/$d; mount --bind /dev/$d dev/$d; done
      mkdir dev/shm dev/pts .old
      mount -t tmpfs tmpfs dev/shm
      mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
      ln -s pts/ptmx dev/ptmx
      ip link set lo up
      for address in "${@:2}"; do ip address add $address/24 dev lo; done
      pivot_root . .old
      umount -l /.old
      exec env -i container=limpet PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd' "${@:2}" &
  booted+=($!)
  for _ in {1..600}; do
    machine=$(pgrep -P "${booted[-1]}" || true)
    if [[ -n $machine ]] && on true 2>/dev/null && [[ $(on systemctl is-system-running 2>/dev/null) == running ]]; then return; fi
    sleep 0.2
  done
  on systemctl --failed --no-pager
  return 1
}

# on COMMAND...: on the machine.
on() {
  nsenter --target "$machine" --mount --pid --uts --ipc --net --cgroup --root --wd \
    /usr/bin/env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive bash -euo pipefail -c 'cd; "$@"' on "$@"
}
