#!/bin/sh
# Runs after the package's files are removed. Settings and data are kept. apt-get purge deletes
# them, too, if they are in the default directories.
set -e

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	# If stopping timed out, the removed units are still listed as failed.
	systemctl reset-failed kelp.service kelp-agent.service 2>/dev/null || true
fi
[ "${1:-}" = purge ] || exit 0

if command -v deb-systemd-helper >/dev/null; then
	deb-systemd-helper purge kelp.service >/dev/null || true
	deb-systemd-helper unmask kelp.service >/dev/null || true
fi
for dir in /etc/kelp /var/lib/kelp /var/lib/kubelet /var/log/pods /var/log/containers /var/lib/cni; do
	[ -d $dir ] || continue
	# find would not stop at a bind mount of the same file system.
	if awk -v dir="$dir/" 'index($2, dir) == 1 { found = 1 } END { exit !found }' /proc/self/mounts; then
		echo "kelp: kept $dir, because a file system is mounted in it" >&2
		continue
	fi
	find $dir -xdev -mindepth 1 -delete || true
	rmdir $dir 2>/dev/null || true
done
[ ! -d /usr/libexec/kubernetes ] || find /usr/libexec/kubernetes -xdev -depth -type d -empty -delete
