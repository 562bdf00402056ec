#!/bin/sh
# Uninstalls kelp: deletes its pods, their volumes and the trash, the datastore, the snapshots in the
# data directory, the settings, the service and the binary. Keeps other snapshots, and files of other
# software. On a terminal, it asks first. Without a terminal, it deletes data of volumes only with --yes.
#
#	--yes, -y                  do not ask
#	KELP_UNINSTALL_FORCE=true  uninstall a server even if etcd loses its majority
set -eu

say() { printf 'kelp-uninstall: %s\n' "$*" >&2; }

bin=/usr/local/bin
kelp=$bin/kelp
cni_bin=/opt/cni/bin
cni_conf=/etc/cni/net.d
needrestart_rule=/etc/needrestart/conf.d/kelp.conf
ask=yes
nl='
'

# setting NAME prints the value of a setting, or nothing if the binary does not exist.
setting() {
	"$kelp" config -o json 2>/dev/null | grep -A2 -F "\"path\": \"$1\"," | sed -n 's/^ *"value": "\(.*\)",$/\1/p'
}

# data_dir prints the data directory. The record is right even if the settings are lost or invalid.
data_dir() {
	dir=$(sed -n 's/^ *"dataDir": "\(.*\)",\{0,1\}$/\1/p' /etc/kelp/identity.json 2>/dev/null || true)
	dir=${dir:-$(setting dataDir)}
	echo "${dir:-/var/lib/kelp}"
}

# find_kept sets kept to the paths that are not deleted: mount points and the directory of snapshots.
find_kept() {
	# The kernel writes a space as \040, and printf reads \0040.
	kept=$nl$(printf '%b' "$(cut -d' ' -f2 /proc/self/mounts | sed 's/\\/\\0/g')")$nl
	case $snapshots in /*) kept=$kept$(readlink -f "$snapshots" || true)$nl ;; esac
	# Without the settings, each directory with snapshots can be the one that they name.
	[ -n "${node:-}" ] || kept=$kept$(other_snapshot_dirs)$nl
}

# other_snapshot_dirs prints the directories of the server that have snapshots, except for kelp's own.
other_snapshot_dirs() {
	server=$(readlink -f "$data/server") || return 0
	find "$server" -type f \( -name '*.snapshot' -o -name '*.snapshot.zst' \) 2>/dev/null | sed 's#/[^/]*$##' |
		grep -vxF -e "$server" -e "$server/snapshots" -e "$server/deleted-objects" || true
}

# is_kept PATH returns true if a path is a link, or is in kept.
is_kept() {
	[ ! -L "$1" ] || return 0
	case $kept in *"$nl$(readlink -f "$1")$nl"*) return 0 ;; esac
	return 1
}

# announce WHAT PATH... names the paths that exist and are not kept.
announce() {
	what=$1
	shift
	for path; do
		if [ -e "$path" ] && ! is_kept "$path"; then
			say "will delete $what $path"
			announced=yes
		fi
	done
}

# in_other_storage COMMAND runs a command with each directory of volumes that a StorageClass has named.
in_other_storage() {
	for record in "$data"/agent/volumes/dirs/*/path; do
		[ ! -s "$record" ] || "$1" "$(cat "$record")/kelp-storage"
	done
}

# announce_volumes DIRECTORY names the data in a storage directory.
announce_volumes() {
	announce "the volume" "$1"/pvc-*_*_*
	announce "the data of an unfinished move or restore in" "$1"/.staging-*
	is_kept "$1/.trash" || announce "the volume in the trash" "$1"/.trash/*
}

# confirm names the data that cannot be created again, and asks on a terminal.
confirm() {
	announced=no
	announce_volumes "$data/storage"
	in_other_storage announce_volumes
	announce "the standby copy" "$data"/storage/.standby/receive/*
	deletes_volumes=$announced
	announce "the manifests in" "$data/server/manifests"
	announce "the imported images in" "$data/server/images"
	is_kept "$data/images" || announce "the image archive" "$data"/images/*.tar "$data"/images/*.tar.* "$data"/images/*.tgz
	is_kept "$data/charts" || announce "the chart" "$data"/charts/*.tgz
	announce "the settings in" /etc/kelp
	for file in "$data"/server/*/*.snapshot "$data"/server/*/*.snapshot.zst; do
		[ ! -f "$file" ] || is_kept "${file%/*}" || say "will delete the snapshot $file"
	done
	[ ! -f "$data/server/token" ] || say "will delete the datastore and $data/server/token, which a restore of any snapshot needs"
	[ $ask = yes ] || return 0
	if [ ! -t 0 ] || [ ! -t 2 ]; then
		[ $deletes_volumes = yes ] || return 0
		say "the deletion of volumes needs a confirmation, and there is no terminal: pass --yes; nothing was changed"
		exit 1
	fi
	printf 'Uninstall kelp and delete its data? [y/N] ' >&2
	read -r answer || answer=
	case $answer in
	[yY] | [yY][eE][sS]) ;;
	*) say "nothing was changed" && exit 1 ;;
	esac
}

# leave removes the server from its cluster, so that it does not count for the etcd majority.
leave() {
	[ -d "$data/server/db/etcd" ] || return 0
	reason=$("$kelp" server leave 2>&1) && return
	case $reason in
	*"only server of its cluster"* | *"is not an etcd member"*) return 0 ;;
	esac
	if [ "${KELP_UNINSTALL_FORCE:-}" != true ] && [ -S /run/kelp/kelp.sock ]; then
		say "failed to remove this server from its cluster: $reason"
		say "to uninstall it anyway, set KELP_UNINSTALL_FORCE=true"
		exit 1
	fi
	say "this server was not removed from its cluster: on another server, run kelp kubectl delete node $node"
}

remove_services() {
	for name in kelp kelp-agent; do
		if [ -e /etc/systemd/system/$name.service ]; then
			systemctl disable --quiet $name.service 2>/dev/null || true
			rm -f /etc/systemd/system/$name.service
		fi
		if [ -e /etc/init.d/$name ]; then
			rc-update --quiet delete $name default || true
			rm -f /etc/init.d/$name /var/log/$name.log /var/log/$name.log.1
		fi
	done
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload
		systemctl reset-failed kelp.service kelp-agent.service 2>/dev/null || true
	fi
}

# remove PATH... deletes files and directories, except for what is kept. It follows no links below them.
remove() (
	for path; do
		[ -e "$path" ] || [ -L "$path" ] || continue
		path=$(readlink -f "${path%/*}")/${path##*/}
		case $kept in
		*"$nl$path$nl"*) ;;
		*"$nl$path/"*) empty "$path" ;;
		*) rm -rf "$path" || say "cannot delete $path" ;;
		esac
	done
)

# empty DIRECTORY deletes the content of a directory, and the directory if that is possible.
empty() (
	for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		[ "${entry##*/}" = lost+found ] || remove "$entry"
	done
	rmdir "$1" 2>/dev/null || true
)

# wipe DIRECTORY... deletes directories that only kelp writes to, also if they are disks of their own. It
# follows a link only to a directory with the same name, because another one may have other files.
wipe() (
	for dir; do
		[ -d "$dir" ] || continue
		target=$(readlink -f "$dir")
		if [ "${target##*/}" != "${dir##*/}" ]; then
			say "kept $target, to which $dir pointed: delete kelp's files in it"
		elif [ "$target" != "$(readlink -f "${snapshots:-/}" || true)" ]; then
			empty "$target"
		fi
		[ ! -L "$dir" ] || rm -f "$dir"
	done
)

# finish DIRECTORY deletes a directory that may have files of others if it is empty, or names them.
finish() {
	[ -d "$1" ] || return 0
	if [ -n "$(ls -A "$1/")" ]; then
		say "kept $1, because it contains other files: $(ls -A "$1/")"
	elif [ -L "$1" ]; then
		rm -f "$1"
	else
		rmdir "$1" 2>/dev/null || true # a mount point
	fi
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

# wipe_volumes DIRECTORY deletes kelp's files in a storage directory, and the directory if it is empty then.
wipe_volumes() {
	remove "$1"/pvc-*_*_* "$1"/.staging-* "$1/.trash" "$1/.standby" "$1/.kelp-disk-check" "$1/.arrivals" "$1/.shadows"
	remove "$1"/pvc-*.volume "$1"/pvc-*.stamp "$1"/pvc-*.hold "$1"/pvc-*.pin
	finish "$1"
}

# wipe_other_volumes DIRECTORY is wipe_volumes for a disk that may be away.
wipe_other_volumes() {
	[ -d "$1" ] || say "kept any volumes in $1, because that directory is missing"
	wipe_volumes "$1"
}

# wipe_data deletes kelp's files in the data directory, and the directory if it is empty then.
wipe_data() {
	in_other_storage wipe_other_volumes
	wipe "$data/server/db/etcd" "$data/server/db/sqlite" "$data/server/db" "$data/server/tls" "$data/server"
	wipe "$data"/agent/containerd/io.containerd.* "$data/agent/containerd" "$data/agent" "$data/upgrade"
	for snapshot in "$data"/storage/.standby/*/*/snapshots/*; do # they are read-only
		[ -L "$snapshot" ] || btrfs subvolume delete "$snapshot" >/dev/null 2>&1 || true
	done
	wipe_volumes "$data/storage"
	remove "$data/version.json" "$data/format.json" "$data/identity.json" "$data/.kelp-disk-check"
	for link in "$data"/bin/*; do
		case $(readlink "$link" || true) in */.versions/*) rm -f "$link" ;; esac
	done
	remove "$data/bin/.versions" "$data/bin/cni"
	is_kept "$data/images" || remove "$data"/images/*.tar "$data"/images/*.tar.* "$data"/images/*.tgz
	is_kept "$data/charts" || remove "$data"/charts/*.tgz
	for part in bin images charts; do finish "$data/$part"; done
	finish "$data"
}

# wipe_node deletes the files of the kubelet and the CNI plugins outside the data directory.
wipe_node() {
	# kelp has stopped, so a listener on the kubelet's port 10250 is another one, such as that of k3s.
	if grep -qs ':280A [0:]* 0A ' /proc/net/tcp /proc/net/tcp6; then
		say "kept /var/lib/kubelet and /var/log/pods, because another kubelet is running"
	else
		wipe /var/lib/kubelet/pods /var/lib/kubelet /var/log/pods
	fi
	wipe /var/log/kelp/pods
	rmdir /var/log/kelp 2>/dev/null || true
	# Other runtimes use the CNI plugins, too.
	remove /var/lib/cni/results/kelp-* /var/lib/cni/networks/kelp
	grep -lF /run/kelp/ /var/lib/cni/results/* 2>/dev/null | while IFS= read -r file; do rm -f "$file"; done
	[ ! -d /var/lib/cni ] || find /var/lib/cni -xdev -depth -type d -empty -delete 2>/dev/null || true
	if [ -d /var/log/containers ]; then
		find /var/log/containers -xdev -type l ! -exec test -e {} \; -delete
		rmdir /var/log/containers 2>/dev/null || true
	fi
	# kelp and the kubelet write these files for graceful node shutdown.
	for file in /run/systemd/logind.conf.d/zz-kelp.conf /etc/systemd/logind.conf.d/99-kubelet.conf; do
		[ -f "$file" ] || continue
		rm -f "$file"
		rmdir "${file%/*}" 2>/dev/null || true
		systemctl kill --signal=HUP systemd-logind 2>/dev/null || true
	done
	# Other software can have kubelet plugins there.
	[ ! -d /usr/libexec/kubernetes ] || find /usr/libexec/kubernetes -xdev -depth -type d -empty -delete 2>/dev/null || true
}

# wipe_settings DIRECTORY deletes it. Behind a link to one with another name, which may have files
# of others, it deletes only those of kelp.
wipe_settings() {
	for name in token kubeconfig.yaml identity.json kelp.env releases-url registries.yaml config.yaml config.yaml.d kubelet.conf.d containerd.conf.d; do
		remove "$1/$name"
	done
	if [ -n "$(ls -A "$1/" 2>/dev/null)" ]; then wipe "$1"; else finish "$1"; fi
}

# remove_kubeconfig PATH deletes the kubeconfig of the administrator, unless other clusters were added.
remove_kubeconfig() {
	case $1 in /*) [ -f "$1" ] || return 0 ;; *) return 0 ;; esac
	if [ "$(grep -c '^ *server:' "$1")" = 1 ]; then
		rm -f "$1"
	else
		say "kept $1, because it is not only for this cluster"
	fi
}

remove_program() {
	for name in kubectl ctr crictl; do
		if [ "$(readlink $bin/$name || true)" = kelp ]; then rm -f $bin/$name; fi
	done
	rm -f "$kelp" "$kelp.previous" "$kelp.next" $bin/kelp-killall.sh $bin/kelp-uninstall.sh "$needrestart_rule"
}

main() {
	for argument; do
		case $argument in
		-y | --yes) ask=no ;;
		*) say "unknown argument $argument: the only option is --yes; nothing was changed" && exit 2 ;;
		esac
	done
	[ "$(id -u)" = 0 ] || { say "must run as root: use sudo"; exit 1; }
	if [ -e /usr/bin/kelp ]; then
		say "kelp is installed as a package: remove it with apt-get purge kelp or dnf remove kelp"
		exit 1
	fi
	data=$(data_dir)
	node=$(setting node.name)
	kubeconfig=$(setting kubeconfig.path)
	snapshots=$(setting snapshots.dir)
	case $snapshots in /*) ;; *) snapshots=$(setting snapshots.sharedDir) ;; esac
	find_kept
	confirm
	leave
	agent=no
	[ ! -e /etc/systemd/system/kelp-agent.service ] && [ ! -e /etc/init.d/kelp-agent ] || agent=yes
	PATH=$bin:$PATH KELP_DATA_DIR=$data $bin/kelp-killall.sh || {
		say "failed to stop kelp and its pods: no data was deleted"
		exit 1
	}
	find_kept
	remove_services
	release_cni
	wipe_data
	wipe_node
	wipe_settings /etc/kelp
	remove_kubeconfig "$kubeconfig"
	remove_program
	case $snapshots in /*) [ ! -d "$snapshots" ] || say "kept snapshots in $snapshots" ;; esac
	if [ $agent = yes ]; then say "to delete its Node, run on a server: kelp kubectl delete node $node"; fi
	say "kelp is removed"
}

main "$@"
