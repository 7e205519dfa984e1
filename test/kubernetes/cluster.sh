# shellcheck shell=bash
# A Kubernetes cluster with two nodes, for the script run, which sets self, tools and work.
# The control plane is at 10.50.0.1. Node N is at 10.50.0.1N, and has its pods in 10.244.N.0/24.

eventually() {
  local deadline=$((SECONDS + 600))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { echo "kubernetes: still false after 10 minutes: $*" >&2; exit 1; }
    sleep 1
  done
}

daemon() { setsid "${@:2}" >"$work/$1.log" 2>&1 & } # NAME COMMAND...

# build_pause_image makes the image of every pod's first process, so that none is pulled.
build_pause_image() (
  mkdir -p "$work/pause/root" && cd "$work/pause"
  gcc -Os -static -o root/pause -x c - <<<'#include <signal.h>
    #include <unistd.h>
    static void end(int s) { _exit(0); }
    int main(void) { signal(SIGTERM, end); signal(SIGCHLD, SIG_IGN); for (;;) pause(); }'
  tar -C root -cf layer.tar pause
  printf '{"os":"linux","architecture":"%s","config":{"Entrypoint":["/pause"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(go env GOHOSTARCH)" "$(sha256sum layer.tar | cut -c1-64)" >config.json
  echo '[{"Config":"config.json","RepoTags":["registry.example/pause:1"],"Layers":["layer.tar"]}]' >manifest.json
  tar -cf ../pause.tar manifest.json config.json layer.tar
)

# confine hides the machine's sockets and state, and makes the kernel's shared settings read-only.
confine() {
  local dir setting file
  mount --make-rprivate /
  for dir in /run /opt /var/log /var/lib /usr/libexec /dev/shm; do mount -t tmpfs tmpfs $dir; done
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup # its root is this cluster's own group
  mount --bind /dev/null /dev/kmsg
  for dir in /proc/sys/{kernel,vm,fs}; do mount --bind -o ro $dir $dir; done
  # A kubelet wants to set these for the whole machine. It sees plain files that have the values already.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done
}

# start_control_plane must run as the first process of new namespaces. Until start_nodes, pods are created but never run.
start_control_plane() {
  (($$ == 1)) || { echo "kubernetes: this step needs namespaces of its own" >&2; exit 1; }
  echo "=== starting the control plane"
  confine
  export KUBECONFIG=$work/kubeconfig KUBECACHEDIR=$work/cache HELM_{CACHE,CONFIG,DATA}_HOME=$work/helm
  ip link set lo up
  ip link add lan type bridge
  ip address add 10.50.0.1/24 dev lan
  ip link set lan up
  ip route add 10.96.0.0/24 dev lan
  echo 1 >/proc/sys/net/ipv4/ip_forward
  openssl genrsa -out "$work/sa.key" 2048 2>/dev/null
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,1,system:masters" >"$work/tokens"
  (umask 077 && cat >"$KUBECONFIG") <<END
current-context: test
contexts: [{ name: test, context: { cluster: test, user: admin } }]
clusters: [{ name: test, cluster: { server: "https://10.50.0.1:6443", certificate-authority: certs/apiserver.crt, tls-server-name: kubernetes } }]
users: [{ name: admin, user: { token: "$token" } }]
END
  daemon etcd etcd --data-dir "$work/etcd" --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
  daemon api kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 10.50.0.1 --advertise-address 10.50.0.1 --cert-dir "$work/certs" \
    --service-cluster-ip-range 10.96.0.0/24 --token-auth-file "$work/tokens" --kubelet-preferred-address-types InternalIP \
    --service-account-key-file "$work/sa.key" --service-account-signing-key-file "$work/sa.key" --service-account-issuer https://localhost
  eventually kubectl get --raw /readyz
  daemon controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
    --service-account-private-key-file "$work/sa.key" --root-ca-file "$work/certs/apiserver.crt"
}

start_nodes() { # IMAGE...
  echo "=== starting two nodes"
  local n image
  daemon scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false
  daemon api-proxy kubectl proxy --port 8001 # for play, which asks too often to start kubectl each time
  for n in 1 2; do
    ip netns add "node$n"
    ip link add "node$n" type veth peer name eth0 netns "node$n"
    ip link set "node$n" master lan up
    ip route add "10.244.$n.0/24" via "10.50.0.1$n"
    daemon "node$n" nsenter --net="/run/netns/node$n" unshare --mount --uts "$self" _node $n
  done
  for n in 1 2; do
    eventually kubectl wait --for condition=Ready "node/node$n" --timeout 5s
    for image in "$@"; do ctr --address "$work/node$n/containerd.sock" --namespace k8s.io images import "$image" >/dev/null; done
  done
  # One proxy serves the Services' addresses to the players, who are beside the control plane.
  daemon proxy env LD_LIBRARY_PATH="$(echo "$tools"/debian/usr/lib/*-linux-gnu)" kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override node1 \
    --proxy-mode nftables --masquerade-all --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 \
    --oom-score-adj 0
}

run_node() { # N
  local n=$1 own=$work/node$1
  hostname "node$n"
  mkdir -p "$own"/{lib,log,cni} "/sys/fs/cgroup/node$n"
  echo $$ >"/sys/fs/cgroup/node$n/cgroup.procs"
  mount --bind "$own/lib" /var/lib
  mount --bind "$own/log" /var/log
  mount -t tmpfs tmpfs /run
  mount --make-rshared /
  ip link set lo up
  ip address add "10.50.0.1$n/24" dev eth0
  ip link set eth0 up
  ip route add default via 10.50.0.1
  cat >"$own/cni/pods.conflist" <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "ptp",
  "ipam": { "type": "host-local", "subnet": "10.244.$n.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } }] }
END
  cat >"$own/containerd.toml" <<END
version = 2
[grpc]
address = "$own/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.example/pause:1"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = { bin_dir = "$tools/debian/usr/lib/cni", conf_dir = "$own/cni" }
END
  cat >"$own/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$own/containerd.sock
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [10.50.0.1]
clusterDomain: cluster.local
resolvConf: ""
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
protectKernelDefaults: true
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
oomScoreAdj: 0
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: "0%", nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%" }
END
  daemon "containerd$n" containerd --config "$own/containerd.toml"
  eventually ctr --address "$own/containerd.sock" --namespace k8s.io images import "$work/pause.tar"
  exec kubelet --config "$own/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip "10.50.0.1$n" --containerd "$own/containerd.sock" \
    --housekeeping-interval 60s
}
