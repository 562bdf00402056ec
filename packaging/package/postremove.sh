#!/bin/sh
# Runs after the package's files are removed. Settings and data are kept. apt-get purge deletes
# them, too, if they are in the default directories.
set -e

data=/var/lib/kelp
run=/run/kelp
cni_bin=/opt/cni/bin
cni_conf=/etc/cni/net.d
services="/etc/systemd/system/kelp.service /etc/systemd/system/kelp-agent.service /etc/init.d/kelp /etc/init.d/kelp-agent"

say() { echo "kelp: $*" >&2; }

# in_use returns true unless kelp-killall.sh has stopped kelp and its pods, and no other installation
# exists. A purge can come long after the removal.
in_use() {
	[ ! -d "$run" ] || return 0
	for service in $services; do
		[ ! -f "$service" ] || return 0
	done
	return 1
}

# can_purge DIRECTORY returns true for a directory that is no link, and has no file system mounted in it.
can_purge() {
	[ -d "$1" ] && [ ! -L "$1" ] || return 1
	# find would not stop at a bind mount of the same file system.
	awk -v dir="$(readlink -f "$1")/" 'index($2, dir) == 1 { exit 1 }' /proc/self/mounts && return 0
	say "kept $1, because a file system is mounted in it"
	return 1
}

# delete PATH... deletes files and directories. It follows no links.
delete() {
	for path; do
		[ -e "$path" ] || [ -L "$path" ] || continue
		find "$path" -xdev -delete 2>/dev/null || true # a mount point stays
	done
}

# release_cni removes kelp's plugins and network from the usual directories of CNI. Files that other
# software has written through the link stay at their path.
release_cni() {
	for link in "$cni_bin"/*; do
		[ "$(readlink "$link" || true)" != .kelp-plugins ] || rm -f "$link"
	done
	if [ -f "$cni_bin/.kelp-plugins" ]; then
		rm -f "$cni_bin/.kelp-plugins"
		rmdir "$cni_bin" "${cni_bin%/*}" 2>/dev/null || true
	fi
	[ ! -f "$cni_conf/10-kelp.conflist" ] || rm -f "$cni_conf/10-kelp.conflist"
	own=$data/agent/cni/net.d
	[ "$(readlink "$cni_conf" || true)" = "$own" ] || return 0
	rm -f "$cni_conf"
	rmdir "${cni_conf%/*}" 2>/dev/null || true
	[ -d "$own" ] || return 0
	[ -n "$(ls -A "$own")" ] || [ -S /run/containerd/containerd.sock ] || return 0
	if [ -e "${cni_conf%/*}" ]; then
		cp -a "$own" "$cni_conf"
	else
		# Another containerd exits if the directory that it watches is renamed, but not if its parent is.
		find "${own%/*}" -maxdepth 1 -type f -delete
		mv "${own%/*}" "${cni_conf%/*}"
	fi
	say "kept $cni_conf for other software"
}

# purge_data deletes kelp's files in the data directory. It keeps snapshots outside their default directory.
purge_data() {
	can_purge "$data" || return 0
	if [ -n "$(find "$data" -maxdepth 1 -type l)" ]; then
		say "kept $data, because it has a link to another place"
		return
	fi
	# find enters no subvolumes of btrfs, and snapshots are read-only.
	for path in "$data"/storage/.standby/*/*/snapshots/* "$data"/storage/.trash/*/data; do
		[ ! -L "${path%/*/*}" ] || continue # a trash that is a link stays
		[ -L "$path" ] || btrfs subvolume delete "$path" >/dev/null 2>&1 || true
	done
	for record in "$data"/agent/volumes/dirs/*/path; do # the directories that StorageClasses have named
		[ -s "$record" ] || continue
		path=$(cat "$record")/kelp-storage
		[ -d "$path" ] || continue
		say "deleting $path"
		delete "$path"
	done
	for path in "$data"/storage/pvc-*_*_* "$data"/storage/.staging-* "$data/storage/.trash" "$data/storage/.standby" "$data/server/db" "$data/server/snapshots"; do
		[ -e "$path" ] || continue
		say "deleting $path"
		delete "$path"
	done
	find "$data/server" -xdev ! -name '*.snapshot' ! -name '*.snapshot.zst' -delete 2>/dev/null || true
	delete "$data"/storage/pvc-*.volume "$data"/storage/pvc-*.stamp "$data"/storage/pvc-*.hold "$data"/storage/pvc-*.pin "$data/agent" "$data/upgrade" "$data/bin/.versions" "$data/bin/cni"
	delete "$data/version.json" "$data/format.json" "$data/identity.json"
	delete "$data/.kelp-disk-check" "$data/storage/.kelp-disk-check" "$data/storage/.arrivals" "$data/storage/.shadows"
	find "$data/bin" -maxdepth 1 -lname '*.versions/*' -delete 2>/dev/null || true
	delete "$data"/images/*.tar "$data"/images/*.tar.* "$data"/images/*.tgz
	delete "$data"/charts/*.tgz
	rmdir "$data/storage" "$data/bin" "$data/images" "$data/charts" "$data" 2>/dev/null || true
	[ ! -d "$data" ] || [ -z "$(ls -A "$data")" ] || say "kept $data, because it contains other files"
}

# purge_node deletes the files of the kubelet and the CNI plugins.
purge_node() {
	# kelp has stopped, so a listener on the kubelet's port 10250 is another one, such as that of k3s.
	if grep -qs ':280A [0:]* 0A ' /proc/net/tcp /proc/net/tcp6; then
		say "kept /var/lib/kubelet and the logs of pods, because another kubelet is running"
		return
	fi
	for dir in /var/lib/kubelet /var/log/pods /var/log/containers /var/log/kelp/pods; do
		if can_purge $dir; then delete $dir; fi
	done
	rmdir /var/log/kelp 2>/dev/null || true
	# Other runtimes use the CNI plugins, too.
	delete /var/lib/cni/results/kelp-* /var/lib/cni/networks/kelp
	grep -lF /run/kelp/ /var/lib/cni/results/* 2>/dev/null | while IFS= read -r file; do rm -f "$file"; done
	find /var/lib/cni /usr/libexec/kubernetes -xdev -depth -type d -empty -delete 2>/dev/null || true
}

main() {
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload || true
		# If stopping timed out, the removed units are still listed as failed.
		systemctl reset-failed kelp.service kelp-agent.service 2>/dev/null || true
	fi
	[ "${1:-}" = purge ] || return 0
	if command -v deb-systemd-helper >/dev/null; then
		deb-systemd-helper purge kelp.service >/dev/null || true
		deb-systemd-helper unmask kelp.service >/dev/null || true
	fi
	if in_use; then
		say "kept the settings and $data, because kelp or its pods still run, or another installation has a service"
		return
	fi
	release_cni
	purge_data
	purge_node
	rm -f /etc/kelp/token /etc/kelp/kubeconfig.yaml /etc/kelp/kelp.env # secrets, also behind a link
	if can_purge /etc/kelp; then delete /etc/kelp; fi
}

main "$@"
