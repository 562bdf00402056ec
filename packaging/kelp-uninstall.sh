#!/bin/sh
# Uninstalls kelp: deletes its pods and their volumes, the datastore, the settings, the service and
# the program. Keeps snapshots outside the data directory, and files of other software.
#
#	KELP_UNINSTALL_FORCE=true  uninstall a server even if etcd loses its majority
set -eu

say() { echo "kelp-uninstall: $*" >&2; }

[ "$(id -u)" = 0 ] || { say "must run as root: use sudo"; exit 1; }
bin=/usr/local/bin
kelp=$bin/kelp
if [ -e /usr/bin/kelp ]; then
	say "kelp is installed as a package: remove it with apt-get purge kelp or dnf remove kelp"
	exit 1
fi

# setting NAME prints the value of a setting, or nothing if the program does not exist.
setting() { "$kelp" config 2>/dev/null | awk -v name="$1" '$1 == name { print $2 }'; }

# leave removes the server from its cluster, so that it does not count for the etcd majority.
leave() {
	[ -d "$data/server/db/etcd" ] || return 0
	reason=$("$kelp" server leave 2>&1) && return
	case $reason in
	*"only server of its cluster"* | *"is not an etcd member"*) return ;;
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
			rm -f /etc/init.d/$name /var/log/$name.log
		fi
	done
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload
		systemctl reset-failed kelp.service kelp-agent.service 2>/dev/null || true
	fi
}

# wipe DIRECTORY deletes a directory, but not the contents of other file systems mounted in it. A
# mount point is emptied and kept.
wipe() {
	[ -d "$1" ] || return 0
	find "$1" -xdev -mindepth 1 -delete || say "cannot delete everything in $1"
	rmdir "$1" 2>/dev/null || true
}

# wipe_data deletes kelp's files in the data directory, and the directory if it is empty then.
wipe_data() {
	for part in server agent images charts bin storage upgrade; do wipe "$data/$part"; done
	rm -f "$data/version.json"
	if ! rmdir "$data" 2>/dev/null && [ -n "$(ls -A "$data" 2>/dev/null)" ]; then
		say "kept $data, because it contains other files: $(ls -A "$data")"
	fi
}

# wipe_node deletes the files of the kubelet and the CNI plugins outside the data directory.
wipe_node() {
	for dir in /var/lib/kubelet /var/log/pods /var/lib/cni; do wipe "$dir"; done
	if [ -d /var/log/containers ]; then
		find /var/log/containers -xdev -type l ! -exec test -e {} \; -delete
		rmdir /var/log/containers 2>/dev/null || true
	fi
	# The kubelet writes this file for graceful node shutdown.
	rm -f /etc/systemd/logind.conf.d/99-kubelet.conf
	# Other software can have kubelet plugins there.
	[ ! -d /usr/libexec/kubernetes ] || find /usr/libexec/kubernetes -xdev -depth -type d -empty -delete
}

remove_program() {
	for name in kubectl ctr crictl; do
		if [ "$(readlink $bin/$name || true)" = kelp ]; then rm -f $bin/$name; fi
	done
	rm -f "$kelp" "$kelp.previous" "$kelp.next" $bin/kelp-killall.sh $bin/kelp-uninstall.sh
}

main() {
	data=$(setting dataDir)
	data=${data:-/var/lib/kelp}
	node=$(setting node.name)
	kubeconfig=$(setting kubeconfig.path)
	snapshots=$(setting snapshots.dir)
	leave
	agent=no
	[ ! -e /etc/systemd/system/kelp-agent.service ] && [ ! -e /etc/init.d/kelp-agent ] || agent=yes
	KELP_DATA_DIR=$data $bin/kelp-killall.sh
	remove_services
	wipe_data
	wipe_node
	wipe /etc/kelp
	case $kubeconfig in /*) rm -f "$kubeconfig" ;; esac
	remove_program
	case $snapshots in /*) [ ! -d "$snapshots" ] || say "kept snapshots in $snapshots" ;; esac
	if [ $agent = yes ]; then say "to delete its Node, run on a server: kelp kubectl delete node $node"; fi
	say "kelp is removed"
}

main
