#!/bin/sh
# Stops kelp and its pods, and removes their mounts, network interfaces, packet filter rules and
# cgroups. Keeps all data: the pods start again with kelp. Does not affect other container runtimes,
# disks in kelp's directories, or kelp processes in containers on this machine. Fails if kelp
# or a shim does not stop.
#
#	KELP_DATA_DIR  the data directory; by default the one that kelp uses
set -eu

recorded=$(sed -n 's/^ *"dataDir": "\(.*\)",\{0,1\}$/\1/p' /etc/kelp/identity.json 2>/dev/null || true)
data=${KELP_DATA_DIR:-${recorded:-/var/lib/kelp}}
run=/run/kelp
socket=$run/containerd/containerd.sock

say() { echo "kelp-killall: $*" >&2; }
die() { say "$*" && exit 1; }

# argument PID N prints the N-th argument of a process, starting at 1.
argument() {
	tr '\0' '\n' 2>/dev/null <"/proc/$1/cmdline" | sed -n "$2p"
}

# on_host PID returns true if a process does not run in a container.
on_host() {
	[ "$(readlink "/proc/$1/ns/pid")" = "$(readlink /proc/self/ns/pid)" ]
}

# supervisors prints the IDs of "kelp server" and "kelp agent" processes.
supervisors() {
	for dir in /proc/[0-9]*; do
		pid=${dir#/proc/}
		name=$(argument "$pid" 1)
		[ "${name##*/}" = kelp ] || [ "${name##*/}" = kelp.next ] || continue
		case $(argument "$pid" 2) in
		server | agent) if on_host "$pid"; then echo "$pid"; fi ;;
		esac
	done
}

# shims prints the IDs of the shims of kelp's containerd.
shims() {
	for dir in /proc/[0-9]*; do
		pid=${dir#/proc/}
		case $(argument "$pid" 1) in
		*containerd-shim*) ;;
		*) continue ;;
		esac
		if tr '\0' '\n' 2>/dev/null <"$dir/cmdline" | grep -qxF "$socket" && on_host "$pid"; then echo "$pid"; fi
	done
}

# process_tree PID prints the IDs of a process and its descendants.
process_tree() {
	echo "$1"
	for task in /proc/"$1"/task/*/children; do
		[ -r "$task" ] || continue
		read -r children <"$task" || true # fails without a newline
		for child in $children; do process_tree "$child"; done
	done
}

# wait_until_gone FUNCTION SECONDS waits until a function prints no process IDs.
wait_until_gone() {
	deadline=$(($(date +%s) + $2))
	while [ -n "$("$1")" ]; do
		[ "$(date +%s)" -lt "$deadline" ] || return 1
		sleep 0.1
	done
}

stop_kelp() {
	if command -v systemctl >/dev/null && [ -d /run/systemd/system ]; then
		for unit in kelp.service kelp-agent.service; do
			systemctl stop "$unit" 2>/dev/null || true
		done
	fi
	for name in kelp kelp-agent; do
		if [ -e "/etc/init.d/$name" ]; then rc-service --quiet "$name" stop 2>/dev/null || true; fi
	done
	stop_processes
}

# stop_processes stops the kelp processes that no service has started.
stop_processes() {
	pids=$(supervisors)
	[ -n "$pids" ] || return 0
	# shellcheck disable=SC2086 # a list of numbers
	kill -TERM $pids 2>/dev/null || true
	wait_until_gone supervisors 20 && return 0
	# shellcheck disable=SC2046
	kill -KILL $(supervisors) 2>/dev/null || true
	wait_until_gone supervisors 5 || die "a kelp process did not stop"
}

stop_pods() {
	pids=
	for shim in $(shims); do pids="$pids $(process_tree "$shim")"; done
	[ -n "$pids" ] || return 0
	# Kill the shims, too: the cleanup that they would do follows below.
	# shellcheck disable=SC2086
	kill -KILL $pids 2>/dev/null || true
	wait_until_gone shims 10 || die "a container shim did not stop"
}

# of_other_runtime returns true if one of the process IDs on its input is a container whose shim is not
# kelp's. All kubelets of a machine put their pods into cgroups of the same name.
of_other_runtime() {
	own=$(shims)
	while read -r id; do
		parent=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$id/status" 2>/dev/null) || continue
		case $(argument "$parent" 1) in
		*containerd-shim* | *conmon*) echo "$own" | grep -qx "$parent" || return 0 ;;
		esac
	done
	return 1
}

# kill_frozen_pods ends the pods that kelp has frozen. With cgroup v1, they die only when they are thawed.
kill_frozen_pods() {
	find /sys/fs/cgroup/freezer/kubepods* -name freezer.self_freezing -exec grep -lx 1 {} + 2>/dev/null | while read -r file; do
		frozen=$(find "${file%/*}" -name cgroup.procs -exec grep -hvx 0 {} + || true)
		if [ ! -f $run/runtime-socket ] && echo "$frozen" | of_other_runtime; then continue; fi
		# shellcheck disable=SC2086 # a list of numbers
		kill -KILL $frozen 2>/dev/null || true
		echo THAWED >"${file%/*}/freezer.state" || say "cannot thaw ${file%/*}"
	done
}

# pod_processes prints the IDs of the processes in the cgroups of pods.
pod_processes() {
	find /sys/fs/cgroup/kubepods* /sys/fs/cgroup/pids/kubepods* -name cgroup.procs -exec cat {} + 2>/dev/null || true
}

# remove_host_pods removes the pods from a runtime of the host, if kelp has used one. Its other
# containers, such as those of Docker, are no pods.
remove_host_pods() {
	[ -f $run/runtime-socket ] || return 0
	reason=$(PATH=${0%/*}:$PATH kelp crictl --runtime-endpoint "unix://$(cat $run/runtime-socket)" --timeout 1m rmp --all --force 2>&1) && return
	[ -z "$(pod_processes)" ] || die "cannot remove the pods: start the container runtime of the host, or reboot: $reason"
}

# pod_namespaces prints the names of the network namespaces that kelp's containerd has recorded. Other
# runtimes use the same directory, and names of the same form.
pod_namespaces() {
	cat "$data/agent/containerd/io.containerd.metadata.v1.bolt/meta.db" $run/containerd/io.containerd.*/k8s.io/*/config.json 2>/dev/null |
		LC_ALL=C tr -cs 'a-z0-9/-' '\n' | sed -n 's#^/var/run/netns/\(cni-[0-9a-f-]\{36\}\)$#\1#p' | sort -u
}

# namespaces removes the network namespaces of pods, and what CNI has cached about them.
namespaces() {
	for name in $(pod_namespaces); do
		while umount -l "/run/netns/$name" 2>/dev/null; do :; done
		rm -f "/run/netns/$name" || say "cannot delete network namespace $name"
		grep -lF "/netns/$name" /var/lib/cni/results/* 2>/dev/null | while IFS= read -r file; do rm -f "$file"; done
	done
	rmdir /run/netns 2>/dev/null || true
}

# socket_links removes the usual names of the sockets, unless another runtime has taken them.
socket_links() {
	for link in /run/containerd/containerd.sock /run/nri/nri.sock; do
		ours=$(stat -c %d:%i "$run/containerd/${link##*/}.linked" 2>/dev/null) || continue
		[ "$(stat -c %d:%i $link 2>/dev/null)" != "$ours" ] || rm -f $link
	done
	rmdir /run/nri 2>/dev/null || true
}

# runtime_state removes the state of kelp's containers and unused sockets from the directories that
# runc and the shims share with every other containerd.
runtime_state() {
	shared=/run/containerd
	[ -d "$shared" ] || return 0
	for state in "$shared"/runc/k8s.io/*/state.json "$shared"/runc/k8s.io/*/status; do # of runc and of crun
		if [ -f "$state" ] && grep -qF "\"$run/" "$state"; then rm -rf "${state%/*}"; fi
	done
	for file in "$shared"/s/*; do
		if [ -S "$file" ] && ! grep -q " $file$" /proc/net/unix; then rm -f "$file"; fi
	done
	[ ! -S "$shared/containerd.sock" ] || return 0 # another containerd needs its directories
	rm -rf "$shared/runc/k8s.io/.cache" # the seccomp filters that crun has compiled
	find "$shared" -xdev -depth -type d -empty -delete 2>/dev/null || true # keep mount points
}

# mounts prints the mount points that containerd and the kubelet created, the deepest first. All
# others in kelp's directories are disks of the user.
mounts() {
	# The kernel writes a space as \040, and printf reads \0040.
	all=$(printf '%b' "$(cut -d' ' -f2 /proc/self/mounts | sed 's/\\/\\0/g')")
	for dir in $run "$data/agent/containerd/tmpmounts" /var/lib/kubelet/pods /var/lib/kubelet/plugins; do
		dir=$(readlink -f "$dir") || continue
		printf '%s\n' "$all" | DIR=$dir awk 'index($0, ENVIRON["DIR"] "/") == 1'
	done | sort -r
}

unmount() {
	# Otherwise the unmount of a disk in a pod's volume would spread to where the user has mounted it.
	mounts | while IFS= read -r path; do mount --make-private "$path" 2>/dev/null || true; done
	mounts | while IFS= read -r path; do
		umount "$path" 2>/dev/null || umount -l "$path" 2>/dev/null || say "cannot unmount $path"
	done
}

# pod_interfaces prints the interfaces of pods, and those that limit their bandwidth.
pod_interfaces() {
	for pod in $(ip -o link show type veth | sed -n 's/^[0-9]*: \(kelp[0-9a-f]*\)[@:].*/\1/p'); do
		echo "$pod"
		tc filter show dev "$pod" ingress 2>/dev/null | sed -n 's/.*to device \(bwp[0-9a-f]*\).*/\1/p'
	done
}

interfaces() {
	command -v ip >/dev/null || return 0
	for name in $limited_pods $(pod_interfaces); do
		ip link delete "$name" 2>/dev/null || true # it disappears with its pod
	done
	for name in flannel.1 flannel-v6.1 flannel-wg flannel-wg-v6; do
		[ ! -e "/sys/class/net/$name" ] || ip link delete "$name" 2>/dev/null || say "cannot delete interface $name"
	done
}

# floating_addresses removes the floating addresses that this machine has.
floating_addresses() {
	command -v ip >/dev/null && [ -f $run/floating.json ] || return 0
	ip -o address show deprecated dynamic | while read -r _ interface _ address _; do
		grep -qF "\"${address%/*}\"" $run/floating.json || continue
		ip address delete "$address" dev "$interface" || say "cannot remove address $address"
	done
}

# routes deletes the routes of the backend host-gw to the pods of other nodes.
routes() {
	command -v ip >/dev/null || return 0
	sed -n 's/^FLANNEL_\(IPV6_\)\{0,1\}NETWORK=//p' $run/flannel/subnet.env 2>/dev/null | while read -r network; do
		case $network in *:*) family=-6 ;; *) family=-4 ;; esac
		ip $family route show root "$network" | while read -r subnet via gateway _; do
			[ "$via" != via ] || ip $family route delete "$subnet" via "$gateway" || say "cannot delete route to $subnet"
		done
	done
}

# nft_rules deletes the tables of kube-proxy, kelp, flannel and the CNI plugins.
nft_rules() {
	command -v nft >/dev/null || return 0
	for table in kube-proxy kelp_antispoof kelp_drill kelp_floating kelp_policy kelp_strangers kelp_tunnel flannel-ipv4 flannel-ipv6 cni_hostport cni_plugins_masquerade; do
		for kind in ip ip6 inet; do
			nft delete table "$kind" "$table" 2>/dev/null || true
		done
	done
}

# iptables_rules deletes the chains of kube-proxy, the kubelet, flannel and the CNI plugins from
# shared tables. If another runtime uses the CNI plugins, only the chains of kelp's pods are deleted.
iptables_rules() {
	for program in iptables ip6tables; do
		command -v "$program-save" >/dev/null || continue
		saved=$("$program-save" 2>/dev/null) || continue
		ours='KUBE-|FLANNEL-|CNI-'
		if echo "$saved" | grep -E '^:CNI-FORWARD|name: .*-j CNI-' | grep -qvF 'name: \"kelp\"'; then
			pods=$(echo "$saved" | grep -F 'name: \"kelp\"' | sed -n 's/.* -j \(CNI-DN-[0-9a-f]*\).*/|\1/p' | tr -d '\n')
			ours="KUBE-|FLANNEL-$pods"
		fi
		echo "$saved" | grep -qE "^:($ours)" || continue
		echo "$saved" | grep -vE "^:($ours)|^-A ($ours)|-j ($ours)|-g ($ours)|--comment \"?flanneld" | "$program-restore" ||
			say "cannot delete kelp's rules with $program"
	done
}

# empty_tables deletes the nftables tables that iptables created for these chains, if they have no
# rules left.
empty_tables() {
	command -v nft >/dev/null || return 0
	for kind in ip ip6; do
		for table in filter mangle nat raw; do
			rules=$(nft list table "$kind" "$table" 2>/dev/null) || continue
			echo "$rules" | grep -qvE '^$|^#|^table |^	chain (PREROUTING|INPUT|FORWARD|OUTPUT|POSTROUTING) \{|^		type .* policy accept;$|^	?\}$' ||
				nft delete table "$kind" "$table" 2>/dev/null || true
		done
	done
}

# cgroups removes those of pods, which are at the top of each hierarchy. Deeper ones belong to clusters
# in containers.
cgroups() {
	if pod_processes | of_other_runtime; then return; fi
	if command -v systemctl >/dev/null && [ -d /run/systemd/system ]; then
		systemctl stop kubepods.slice 2>/dev/null || true
	fi
	awk '$3 ~ /^cgroup2?$/ && $2 ~ "^/sys/fs/cgroup" { print $2 }' /proc/self/mounts | while read -r top; do
		find "$top/kubepods" "$top/kubepods.slice" -depth -type d -exec rmdir {} + 2>/dev/null || true
	done
}

remove_run_dir() {
	[ -d "$run" ] || return 0
	# find would not stop at a bind mount of the same file system.
	if mounts | grep -q "^$(readlink -f "$run")/"; then die "kept $run, because a file system is still mounted in it"; fi
	find "$run" -xdev -delete
}

main() {
	[ "$(id -u)" = 0 ] || { say "must run as root: use sudo"; exit 1; }
	case $data in
	/*[!/]*) data=${data%/} ;;
	*) say "KELP_DATA_DIR is $data: want an absolute path other than /"; exit 1 ;;
	esac
	stop_kelp
	floating_addresses
	limited_pods=$(pod_interfaces 2>/dev/null) # before their network namespaces are gone
	kill_frozen_pods
	remove_host_pods
	stop_pods
	unmount
	namespaces
	socket_links
	runtime_state
	interfaces
	routes
	nft_rules
	iptables_rules
	empty_tables
	cgroups
	remove_run_dir
}

main "$@"
