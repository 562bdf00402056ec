#!/bin/sh
# Runs before the package's files are unpacked. A package has no rehearsal, so this script refuses to
# replace a running kelp whose format is too old for an upgrade node by node.
set -e

oldest=7
identity=/etc/kelp/identity.json
default_data=/var/lib/kelp

# is_running returns true if a server or an agent runs on this machine, outside of containers.
is_running() {
	for dir in /proc/[0-9]*; do
		case $(tr '\0' '\n' 2>/dev/null <"$dir/cmdline" | sed -n '1s#.*/##; 1,2p' | tr '\n' ' ') in
		'kelp server ' | 'kelp agent ' | 'kelp.next server ' | 'kelp.next agent ')
			[ "$(readlink "$dir/ns/pid")" != "$(readlink /proc/self/ns/pid)" ] || return 0
			;;
		esac
	done
	return 1
}

# data_format prints the format of the data directory. Formats 1 and 2 have no number.
data_format() {
	data=$(sed -n 's/^ *"dataDir": "\(.*\)",\{0,1\}$/\1/p' "$identity" 2>/dev/null || true)
	number=$(sed -n 's/.*"format": *\([0-9][0-9]*\).*/\1/p' "${data:-$default_data}/format.json" 2>/dev/null || true)
	echo "${number:-2}"
}

main() {
	[ "${1:-}" != abort-upgrade ] || return 0
	[ "$(data_format)" -lt $oldest ] || return 0
	is_running || return 0
	cat >&2 <<END
kelp: this machine has a format below $oldest, but this version upgrades a running cluster only from format $oldest
hint: either upgrade all machines to kelp da8414d7 first; or run kelp-killall.sh on all machines, the leader last, install this version on each without starting it, and then start the servers and the agents
END
	exit 1
}

main "$@"
