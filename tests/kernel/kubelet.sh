# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs containerd and a kubelet without an API server in the guest. Source this file after lib.sh.
#   start_kubelet      starts both. The kubelet runs a pod for each file in $pods
#   $pod_image         an image that contains only busybox

kubelet=$PATHD_TEST_BUILD/kubelet/bin/kubelet
pods=$work/pods
pod_image=localhost/busybox:test
if [ ! -x "$kubelet" ]; then
	echo "skip kubelet: a kubelet in PATH, or micromamba to download one, when tests/run starts"
	exit 77
fi
needs containerd ctr runc busybox

prepare_node() {
	mkdir -p /var/lib/kubelet "$pods"
	mount -t cgroup2 none /sys/fs/cgroup && mount -t tmpfs none /var/lib/kubelet && mount --make-rshared / || return
	echo 0123456789abcdef0123456789abcdef >/etc/machine-id
	# The kubelet needs these fields, which User-Mode Linux does not report.
	printf '%s\t: %s\n' processor 0 vendor_id GenuineIntel 'cpu MHz' 1000.000 'physical id' 0 'core id' 0 >"$work/cpuinfo"
	mount --bind "$work/cpuinfo" /proc/cpuinfo
}
import_image() {
	local directory=$work/image digest
	mkdir -p "$directory/root/bin" && cp "$(command -v busybox)" "$directory/root/bin/" &&
		tar -cf "$directory/layer.tar" -C "$directory/root" bin || return
	read -r digest _ < <(sha256sum "$directory/layer.tar")
	jq -n --arg layer "sha256:$digest" '{architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
		config: {Cmd: ["/bin/busybox", "sleep", "1000000"]}}' >"$directory/config.json"
	jq -n --arg name "$pod_image" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' \
		>"$directory/manifest.json"
	tar -cf "$work/image.tar" -C "$directory" manifest.json config.json layer.tar &&
		ctr -n k8s.io images import --snapshotter native "$work/image.tar"
}
start_containerd() {
	cat >"$work/containerd.conf" <<-CONF
		version = 2
		root = "/run/containerd-root"
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "$pod_image"
		disable_cgroup = true
		disable_apparmor = true
		disable_hugetlb_controller = true
		restrict_oom_score_adj = true
		[plugins."io.containerd.grpc.v1.cri".containerd]
		snapshotter = "native"
	CONF
	spawn containerd.log containerd --config "$work/containerd.conf"
	wait_until 10 test -S /run/containerd/containerd.sock && import_image
}
start_kubelet() {
	prepare_node && start_containerd || return
	cat >"$work/kubelet.conf" <<-CONF
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		staticPodPath: $pods
		containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
		authentication: {webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		enableServer: false
		enableControllerAttachDetach: false
		cgroupsPerQOS: false
		enforceNodeAllocatable: []
		evictionHard: {memory.available: 1Mi}
		imageGCHighThresholdPercent: 100
		failSwapOn: false
		localStorageCapacityIsolation: false
		makeIPTablesUtilChains: false
		resolvConf: ""
	CONF
	spawn kubelet.log "$kubelet" --config "$work/kubelet.conf" --node-ip 10.0.1.1 -v 2
	wait_until 30 grep -q 'Starting kubelet main sync loop' "$work/kubelet.log" || { tail -n 3 "$work/kubelet.log"; return 1; }
}
