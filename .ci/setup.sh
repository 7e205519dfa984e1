#!/usr/bin/env bash
# Provides the programs that the tests need, and the npm packages of web/test.
#
#   setup.sh quick    for make test: a Redis server
#   setup.sh browser  also Chromium
#   setup.sh          for make test-all: also a C compiler for the race detector, nftables to cut
#                     links, nginx and HAProxy, the ACME server Pebble, the checkers of Prometheus
#                     and systemd, and two Python WebSocket clients
#   setup.sh s3       for make test-e2e and test-operations: rclone, as an S3 server
#   setup.sh valkey   for make test-valkey: Valkey
#   setup.sh arm      for make test-arm: QEMU
#   setup.sh wine     for make test-wine: Wine, and a linker for Windows
#   setup.sh csharp   for make test-csharp: the .NET 8 SDK and Mono, with micromamba
#   setup.sh godot    for make test-godot: Godot 4 and its export template, from Debian testing
#   setup.sh firefox-webkit
#                     for make test-firefox-webkit: Firefox ESR, WebKitGTK with its driver, and a virtual screen
#
# A program on the PATH is used as it is. A missing one is unpacked into ~/.cache/limpet-tests, from
# the system's apt sources or with micromamba. That needs no privileges and enables no service. Only
# root installs packages, and only those that are not servers. What is still missing is reported.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

die() {
  echo "setup: $*" >&2
  exit 1
}

has() { command -v "$1" >/dev/null; }

level=${1:-all}
[[ $level =~ ^(quick|browser|all|s3|valkey|arm|wine|csharp|godot|firefox-webkit)$ ]] || die "usage: setup.sh [quick|browser|s3|valkey|arm|wine|csharp|godot|firefox-webkit]"
for program in go node npm; do
  has "$program" || die "$program is missing: install it first"
done

cache=${XDG_CACHE_HOME:-$HOME/.cache}/limpet-tests # the Makefile sets the same paths
export PATH=$PATH:/usr/sbin:/sbin:$cache/bin PYTHONPATH=${PYTHONPATH:+$PYTHONPATH:}$cache/debian/usr/lib/python3/dist-packages
mkdir -p "$cache/bin"
exec 9>"$cache/lock"
flock 9
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# apt runs apt-get with package lists and downloads of its own.
apt() {
  local options=(-qq -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work" -o Debug::NoLocking=true -o APT::Sandbox::User="$(id -un)")
  has apt-get || return 1
  if [[ ! -d $work/lists ]]; then
    mkdir -p "$work/lists/partial" "$work/archives/partial"
    apt-get "${options[@]}" update >/dev/null || echo "setup: some package lists are missing" >&2
  fi
  apt-get "${options[@]}" "$@" >/dev/null
}

# unpack PACKAGE... unpacks Debian packages, and those of their dependencies that are not installed.
unpack() {
  local deb
  has apt-get || return 1
  echo "setup: unpacking $* into $cache"
  apt install --download-only --reinstall --no-install-recommends "$@" || return 1
  for deb in "$work"/archives/*.deb; do
    dpkg-deb -x "$deb" "$cache/debian" && rm "$deb" || return 1
  done
}

# expose PROGRAM puts an unpacked program on the PATH, as a script that tells it where its libraries are.
expose() {
  local root=$cache/debian dir libraries fonts=()
  libraries=$(find "$root"/{usr/,}lib/*-linux-gnu* -maxdepth 1 -type d -printf '%p:' 2>/dev/null || true)
  if [[ $1 == chromium && ! -e /etc/fonts/fonts.conf ]]; then
    echo "<fontconfig><dir>$root/usr/share/fonts</dir><cachedir>$cache/fonts</cachedir></fontconfig>" >"$cache/fonts.conf"
    fonts=("FONTCONFIG_FILE=$cache/fonts.conf")
  fi
  for dir in usr/lib/chromium usr/bin usr/sbin bin sbin; do # usr/bin/chromium works only where it is installed
    [[ -x $root/$dir/$1 ]] || continue
    {
      echo '#!/bin/sh'
      printf 'export %q\n' "LD_LIBRARY_PATH=${libraries%:}" "${fonts[@]}"
      printf 'exec %q "$@"\n' "$root/$dir/$1"
    } >"$work/script"
    install "$work/script" "$cache/bin/$1"
    return
  done
  return 1
}

from_conda() { # PROGRAM PACKAGE [DIRECTORY]
  local prefix=$cache/conda/${2%=*}
  local program=$prefix/${3:-bin}/$1
  has micromamba || return 1
  if [[ ! -x $program ]]; then
    echo "setup: unpacking $2 from conda-forge into $cache"
    micromamba create -y -q -r "$cache/conda" -p "$prefix" --override-channels -c conda-forge "$2" >/dev/null || return 1
  fi
  [[ -x $program ]] && ln -sf "$program" "$cache/bin/$1"
}

as_root() { # PACKAGE...
  ((EUID == 0)) && has apt-get || return 1
  echo "setup: installing $*"
  DEBIAN_FRONTEND=noninteractive apt install --no-install-recommends -o Debug::NoLocking=false "$@"
}

missing=()

# server PROGRAM PACKAGES [CONDA-PACKAGE] never installs: the package would enable a service.
server() {
  local packages
  read -ra packages <<<"$2"
  has "$1" || expose "$1" || { unpack "${packages[@]}" && expose "$1"; } || { [[ -n ${3:-} ]] && from_conda "$1" "$3"; } || missing+=("$1 ($2)")
}

tool() { # PROGRAM PACKAGE
  has "$1" || as_root "$2" || server "$@"
}

# system PROGRAM PACKAGE... is for programs that work only where they are installed.
system() {
  has "$1" || as_root "${@:2}" || missing+=("$1 (${*:2})")
}

imports() { /usr/bin/python3 -c "import $1" 2>/dev/null || python3 -c "import $1" 2>/dev/null; }

module() { # MODULE
  imports "$1" || as_root "python3-$1" || { unpack "python3-$1" && imports "$1"; } || missing+=("the Python module $1 (python3-$1)")
}

redis() {
  local part
  for part in server cli; do
    if ! has redis-$part && has valkey-$part; then ln -sf "$(command -v valkey-$part)" "$cache/bin/redis-$part"; fi
  done
  server redis-server "redis-server redis-tools" redis-server
}

browser() {
  test/find-chromium &>/dev/null && return
  # Ubuntu's package only installs a snap.
  if [[ -z ${LIMPET_CHROMIUM:-} ]] && ! grep -qsE '^ID=ubuntu|^UBUNTU_CODENAME=' /etc/os-release; then
    as_root chromium || { unpack chromium chromium-common && expose chromium; } || true
  fi
  test/find-chromium >/dev/null || missing+=("Chromium or Google Chrome (chromium)")
}

# Only Debian testing has Godot 4. It needs that release's C library, so all its dependencies are unpacked beside it.
unpack_godot() {
  local root=$cache/godot mirror deb loader program
  grep -qsx ID=debian /etc/os-release || return 1
  echo "setup: unpacking Godot from Debian testing into $cache"
  # shellcheck disable=SC2016 # apt expands it
  mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -v security | sed -n 1p)
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror testing main" >"$work/sources.list"
  : >"$work/status"
  printf 'Dir::%s "%s";\n' Etc::sourcelist "$work/sources.list" Etc::sourceparts - State::status "$work/status" >"$work/apt.conf"
  APT_CONFIG=$work/apt.conf apt install --download-only --no-install-recommends godot godot-template-release || return 1
  for deb in "$work"/archives/*.deb; do dpkg-deb -x "$deb" "$root" || return 1; done
  loader=$(find "$root"/usr/lib/*-linux-gnu/ -maxdepth 1 -name 'ld-linux*')
  for program in godot godot-template-release; do
    {
      # An exported game is a copy of the template, and looks for its data beside the executable, which is the loader.
      printf '#!/bin/sh\ncp -u %q "$0.ld"\n' "$loader"
      printf 'exec "$0.ld" --library-path %q %q "$@"\n' "${loader%/*}:${loader%/*}/pulseaudio" "$root/usr/bin/$program"
    } >"$work/script"
    install "$work/script" "$cache/bin/$program"
  done
}

serves_s3() { [[ $("$1" serve s3 --help 2>&1) == *--auth-key* ]]; }

unpack_rclone() { unpack rclone && rm -f "$cache/bin/rclone" && expose rclone && serves_s3 "$cache/bin/rclone"; }

case $level in
  quick) redis ;;
  browser) redis && browser ;;
  s3) serves_s3 rclone || serves_s3 "$cache/bin/rclone" || from_conda rclone rclone || unpack_rclone || missing+=("rclone 1.65 or later (rclone), or micromamba") ;;
  valkey) has valkey-server || from_conda valkey-server valkey-server || server valkey-server "valkey-server valkey-tools" ;;
  arm) server qemu-aarch64 qemu-user ;;
  wine)
    system wine wine wine64
    system x86_64-w64-mingw32-ld binutils-mingw-w64-x86-64
    ;;
  csharp)
    has dotnet || from_conda dotnet dotnet-sdk=8 lib/dotnet || missing+=("the .NET 8 SDK, or micromamba")
    has mono || { from_conda mono mono && from_conda cert-sync mono; } || missing+=("Mono (mono-complete)")
    ;;
  godot) { has godot && has godot-template-release; } || unpack_godot || missing+=("Godot 4.4 or later, and its Linux release template as godot-template-release") ;;
  firefox-webkit)
    system firefox-esr firefox-esr
    system WebKitWebDriver webkit2gtk-driver
    system xvfb-run xvfb xauth
    ;;
  all)
    redis
    browser
    server redis-cli redis-tools redis-server
    server promtool prometheus prometheus
    server nft nftables
    server nginx nginx nginx
    server haproxy haproxy
    server pebble pebble
    tool ip iproute2
    tool nsenter util-linux
    system gcc gcc libc6-dev
    system systemd-analyze systemd
    module websockets
    module aiohttp
    ;;
esac

if ((${#missing[@]} > 0)); then
  die "install these with the system's package manager, or put them on the PATH (Debian's packages are in parentheses):$(printf '\n  %s' "${missing[@]}")"
fi

[[ $level =~ ^(quick|browser|all)$ ]] || exit 0

packages=web/test/node_modules/.package-lock.json
if [[ ! -e $packages || web/test/package-lock.json -nt $packages ]]; then
  echo "setup: installing npm packages"
  npm ci --prefix web/test --no-audit --no-fund --loglevel=error || die "npm ci did not work in web/test"
  touch "$packages"
fi
