#!/bin/sh
# Installs or upgrades kelp, or changes its settings, and waits until it is ready.
#
#	curl -sfL URL/install.sh | sh -                                                  a server
#	curl -sfL URL/install.sh | KELP_URL=https://HOST:6443 KELP_TOKEN=… sh -            an agent of its cluster
#	curl -sfL URL/install.sh | KELP_URL=https://HOST:6443 KELP_TOKEN=… sh -s - server  another server
#
# The first argument can be server or agent. The other arguments are flags of that kelp command.
# Flags and KELP_ variables are written to /etc/kelp/config.yaml.d/00-install.yaml, and the token
# to /etc/kelp/token. Without any, an existing installation keeps its settings. It always keeps
# those that can never change, such as the data directory. HTTPS_PROXY, HTTP_PROXY and NO_PROXY are
# written to /etc/kelp/kelp.env, for the service, also with the prefix CONTAINERD_ for image pulls.
#
# With server and a server token, an agent becomes a server. With agent and an agent token, a server
# that has left with "kelp server leave --keep-node" becomes an agent. Name, pods and volumes stay.
#
#	INSTALL_KELP_URL          URL of a directory made with "make dist"
#	INSTALL_KELP_BIN          install this file instead, also if it is compressed (.gz or .zst); the
#	                          .sha256 and .sig files next to it are used if they exist
#	INSTALL_KELP_BIN_DIR      directory for the program, by default /usr/local/bin or, if that is
#	                          read-only, /opt/bin
#	INSTALL_KELP_VERSION      install from URL/VERSION/ instead of URL/
#	INSTALL_KELP_CHANNEL      install the version in the file URL/channels/CHANNEL; on a release page,
#	                          stable is the latest release
#	INSTALL_KELP_SHA256       expected checksum of the program, instead of the one at URL
#	INSTALL_KELP_PUBLIC_KEY   file with the public key (PEM) that must have signed the program
#	INSTALL_KELP_EXEC         arguments, as one string
#	INSTALL_KELP_SKIP_START   true: do not start or restart kelp
#	INSTALL_KELP_SKIP_ENABLE  true: do not start kelp at boot
#	INSTALL_KELP_TIMEOUT      seconds to wait until kelp is ready, 300 by default
#
# The script of a signed build has its public keys, and verifies the signature with openssl.
# INSTALL_KELP_PUBLIC_KEY or INSTALL_KELP_SHA256 takes the place of these keys.
#
# K3S_URL, K3S_TOKEN, INSTALL_K3S_EXEC and other variables of k3s work, too.
#
# Nothing changes until all new files are downloaded and verified. If a step before the start
# fails, or kelp rejects the new settings, the machine is restored. "kelp upgrade" upgrades a
# running kelp, and rolls back if the new version does not become ready.
set -eu
umask 022

# scripts/dist sets this to the URL that the script is served from.
default_url=''
# For a signed build, it sets this to the public keys: DER in base64, with spaces between them.
default_keys=''
# It sets this to the URL of the signed list of releases, from which kelp learns of updates.
default_releases=''

bin=/usr/local/bin
etc=/etc/kelp
settings=$etc/config.yaml.d/00-install.yaml
token_file=$etc/token
environment=$etc/kelp.env
releases_file=$etc/releases-url
needrestart_rule=/etc/needrestart/conf.d/kelp.conf

info() { echo "install.sh: $*" >&2; }
die() {
	info "$*"
	exit 1
}

# become_root runs the script again with sudo. It passes the script and the variables through
# standard input, so that no secret is on a command line.
become_root() {
	[ "$(id -u)" != 0 ] || return 0
	command -v sudo >/dev/null || die "this script requires root, and sudo is not installed"
	script=$work/install.sh
	if [ -f "$0" ] && grep -q '^default_url=' "$0"; then
		cp "$0" "$script"
	elif [ -n "$url" ] && ! unsafe "$url"; then
		fetch "$url/install.sh" "$script"
	else
		die "this script requires root: pipe it to sudo sh -"
	fi
	reran=yes
	{
		{
			env | sed -n 's/^\(\(INSTALL_\)\{0,1\}K[E3][LS]P\{0,1\}_[A-Z0-9_]*\)=.*/\1/p'
			proxy_variables
		} | while read -r name; do
			eval "value=\$$name"
			# shellcheck disable=SC2154 # set by eval
			printf "export %s='%s'\n" "$name" "$(printf %s "$value" | sed "s/'/'\\\\''/g")"
		done
		cat "$script"
	} | sudo sh -s - "$@"
	exit
}

# proxy_variables prints the names of the proxy variables that are set.
proxy_variables() { env | grep -iE '^(CONTAINERD_)?(https?|no)_proxy=.' | cut -d= -f1 || true; }

# unsafe URL returns true for plain HTTP, unless this script was served over plain HTTP itself.
unsafe() {
	case $default_url in http://*) return 1 ;; esac
	case $1 in http://*) ;; *) return 1 ;; esac
}

# fetch URL FILE downloads a file.
fetch() {
	if command -v curl >/dev/null; then
		curl --fail --silent --show-error --location --output "$2" "$1" || die "failed to download $1 to $2"
	elif command -v wget >/dev/null; then
		wget -q -O "$2" "$1" || die "failed to download $1 to $2"
	else
		die "curl or wget is required: install one of them"
	fi
}

# sum [FILE] prints the SHA-256 checksum of a file or of its input. openssl uses processor instructions for it, and is about
# eight times as fast as sha256sum.
sum() {
	{ openssl dgst -sha256 -r "$@" 2>/dev/null || sha256sum "$@"; } | cut -d' ' -f1
}

# flush PATH writes a file or a directory to its disk. Without -f, the sync of uutils would wait for all
# file systems, also for an unrelated one that hangs.
flush() {
	case $(sync --version 2>/dev/null || true) in *uutils*) set -- -f "$1" ;; esac
	sync "$@" 2>/dev/null || sync
}

# read_k3s reads the variables of the installer of k3s, unless those of kelp are set. kelp reads the
# other K3S_ variables itself.
read_k3s() {
	for name in INSTALL_K3S_BIN_DIR INSTALL_K3S_EXEC INSTALL_K3S_SKIP_START INSTALL_K3S_SKIP_ENABLE K3S_URL K3S_TOKEN K3S_TOKEN_FILE; do
		own=$(echo "$name" | sed 's/K3S/KELP/')
		eval "value=\${$name:-} set=\${$own:-}"
		# shellcheck disable=SC2154 # set by eval
		if [ -n "$value" ] && [ -z "$set" ]; then
			info "$name: read as $own"
			eval "export $own=\$value"
		fi
		[ "$name=$value" = K3S_URL= ] || unset "$name" # check_variables reports an empty one
	done
	for name in $(env | sed -n 's/^\(INSTALL_K3S_[A-Z0-9_]*\)=.*/\1/p'); do
		[ "$name" != INSTALL_K3S_SKIP_DOWNLOAD ] || continue # for choose_bin
		info "$name: ignored, it is for k3s"
		unset "$name"
	done
}

# check_variables fails for variables that would be ignored, and sets switches to true or false.
check_variables() {
	for name in $(env | sed -n 's/^INSTALL_KELP_\([A-Z0-9_]*\)=..*/\1/p'); do
		eval "value=\$INSTALL_KELP_$name"
		case $name in
		URL | BIN | BIN_DIR | VERSION | CHANNEL | SHA256 | PUBLIC_KEY | EXEC) ;;
		TIMEOUT) case $value in *[!0-9]*) die "INSTALL_KELP_TIMEOUT: \"$value\" is not a number of seconds" ;; esac ;;
		SKIP_START | SKIP_ENABLE)
			case $(echo "$value" | tr '[:upper:]' '[:lower:]') in
			true | yes | on | 1) export "INSTALL_KELP_$name=true" ;;
			false | no | off | 0) export "INSTALL_KELP_$name=false" ;;
			*) die "INSTALL_KELP_$name: \"$value\" is not true or false" ;;
			esac
			;;
		*) die "unknown variable INSTALL_KELP_$name: the start of this script lists the variables" ;;
		esac
	done
	if [ "${KELP_URL-${K3S_URL-unset}}" = '' ] && [ "${1:-}" != server ]; then
		die "KELP_URL is empty: set it to the URL of a server, or pass the argument server to create a cluster"
	fi
}

# check_after_token WORD fails if the word after the token belongs to no flag. kelp names other such words,
# but it cannot know that this one may be a part of the token.
check_after_token() {
	case $1 in -?* | server | agent) return 0 ;; esac
	die "unexpected argument after --token, which is not shown because it may be a secret: write each flag as --flag=value, and quote a value with spaces"
}

# set_role sets role from the first argument. Without it, the role is agent if KELP_URL is set or
# an agent is installed, else server. It sets given to yes if there are settings, and former to the
# service of the other role if that is installed.
set_role() {
	given=no
	if [ $# -gt 0 ] || env | grep -Eq '^(KELP|K3S)_[A-Z0-9_]*='; then given=yes; fi
	case ${1:-} in
	server | agent) role=$1 ;;
	*)
		if installed kelp && installed kelp-agent; then die "a change of the role was interrupted: run this script again with the argument server or agent"; fi
		role=server
		if [ -n "${KELP_URL:-}" ] || installed kelp-agent; then role=agent; fi
		;;
	esac
	service=kelp other=kelp-agent
	if [ "$role" = agent ]; then service=kelp-agent other=kelp; fi
	installed $other || return 0
	former=$other
	if [ "${INSTALL_KELP_SKIP_START:-}" = true ] && runs $former; then
		die "$former is running, and INSTALL_KELP_SKIP_START is true: stop it first, or unset the variable"
	fi
}

# service_file NAME prints the path of a service file.
service_file() {
	case $init in
	systemd) echo "/etc/systemd/system/$1.service" ;;
	openrc) echo "/etc/init.d/$1" ;;
	esac
}

installed() { [ -e "$(service_file "$1")" ]; }

# detect_host sets arch and init. It fails on unsupported machines.
detect_host() {
	[ "$(uname -s)" = Linux ] || die "unsupported operating system $(uname -s): kelp requires Linux"
	machine=$(uname -m)
	case $machine in
	x86_64 | amd64) arch=amd64 ;;
	aarch64 | arm64) arch=arm64 ;;
	*) die "unsupported architecture $machine: kelp supports amd64 and arm64" ;;
	esac
	if [ -d /run/systemd/system ]; then
		init=systemd
	elif [ -d /run/openrc ] && command -v rc-service >/dev/null; then
		init=openrc
	else
		die "systemd or OpenRC is required: with another init system, run kelp server or kelp agent yourself"
	fi
	[ ! -e /usr/bin/kelp ] || die "kelp is already installed as a package: upgrade the package, or remove it first"
}

# choose_bin sets bin to the directory of the program. An installation keeps its directory.
choose_bin() {
	wanted=${INSTALL_KELP_BIN_DIR:-}
	wanted=${wanted%/}
	case $wanted in
	*[!A-Za-z0-9._/+-]* | [!/]*) die "INSTALL_KELP_BIN_DIR: \"$wanted\" is not an absolute path without spaces and special characters" ;;
	/usr/bin | /bin) die "INSTALL_KELP_BIN_DIR: $wanted is for packages: choose another directory" ;;
	esac
	if installed "${former:-$service}"; then
		current=$(sed -n 's#^\(ExecStart\|command\)=\(/.*\)/kelp\( .*\)\{0,1\}$#\2#p' "$(service_file "${former:-$service}")")
		bin=${current:-$bin}
		if [ -n "$wanted" ] && [ "$wanted" != "$bin" ] && [ -e "$bin/kelp" ]; then
			die "kelp is installed in $bin, not in $wanted: unset INSTALL_KELP_BIN_DIR, or run $bin/kelp-killall.sh, delete $bin/kelp and install again"
		fi
	elif [ -z "$wanted" ] && read_only "$bin"; then
		wanted=/opt/bin
		info "$bin is read-only: using $wanted; to choose another directory, set INSTALL_KELP_BIN_DIR"
	fi
	bin=${wanted:-$bin}
	if [ -n "${INSTALL_K3S_SKIP_DOWNLOAD:-}" ] && [ -z "${INSTALL_KELP_BIN:-}" ]; then
		info "INSTALL_K3S_SKIP_DOWNLOAD: using the installed $bin/kelp"
		INSTALL_KELP_BIN=$bin/kelp
	fi
}

# read_only DIRECTORY returns true if a directory, or its nearest parent, is on a read-only file system.
read_only() {
	[ -d "$1" ] || { read_only "$(dirname "$1")"; return; }
	LC_ALL=C touch -c -r "$1" "$1" 2>&1 | grep -q 'Read-only'
}

# is_release_page returns true if the URL is one of GitHub's for the files of releases.
is_release_page() {
	case $url/ in */releases/download/* | */releases/latest/download/) ;; *) return 1 ;; esac
}

# read_channel NAME sets version to that of a channel. A release page has no directory for channels,
# but it knows its latest release.
read_channel() {
	channel=$url/channels/$1
	if is_release_page; then
		case $1 in stable | latest) ;; *) die "a release page has no channel $1: use stable, or set INSTALL_KELP_VERSION" ;; esac
		channel=${url%/releases/*}/releases/latest/download/version
	fi
	fetch "$channel" "$work/channel"
	version=$(LC_ALL=C tr -cd '!-~\n' <"$work/channel" | sed -n 1p) # without what editors add
	[ -n "$version" ] || die "$channel does not contain a version"
}

# choose_source sets from to the URL of the files.
choose_source() {
	from=$url asked=${INSTALL_KELP_VERSION:-}
	[ -z "${INSTALL_KELP_BIN:-}" ] || return 0
	if unsafe "$url" && [ -z "${INSTALL_KELP_SHA256:-}${INSTALL_KELP_PUBLIC_KEY:-}$default_keys" ]; then
		die "$url is plain HTTP, where an attacker can change the program and its checksum: use HTTPS, or set INSTALL_KELP_SHA256 or INSTALL_KELP_PUBLIC_KEY"
	fi
	[ -n "$from" ] || die "no source: set INSTALL_KELP_URL to the URL of a directory made with make dist, or INSTALL_KELP_BIN to a kelp program"
	version=${INSTALL_KELP_VERSION:-}
	if [ -z "$version" ] && [ -n "${INSTALL_KELP_CHANNEL:-}" ]; then
		read_channel "$INSTALL_KELP_CHANNEL"
	fi
	case $version in
	'') return ;;
	*[!A-Za-z0-9.+_-]*) die "\"$version\" is not a version" ;;
	esac
	asked=$version
	if is_release_page; then from=${url%/releases/*}/releases/download; fi
	from=$from/$(echo "$version" | sed 's/+/%2B/g')
}

# unpack FILE prints a program, which can be compressed with gzip or zstd.
unpack() {
	case $1 in
	*.gz) gzip -dc "$1" ;;
	*.zst) zstd -dqc "$1" ;;
	*) cat "$1" ;;
	esac
}

# get_program sets kelp to the path of the requested version: the installed program, or a new one
# in the same directory. Checksums and signatures are those of the unpacked program.
get_program() {
	kelp=$bin/kelp
	file=${INSTALL_KELP_BIN:-}
	program=$from/kelp-$arch
	checksum=$work/sha256
	if [ -n "$file" ]; then
		[ -f "$file" ] || die "INSTALL_KELP_BIN: $file does not exist"
		program=${file%.gz}
		program=${program%.zst}
		if [ -f "$program.sha256" ]; then cp "$program.sha256" "$checksum"; else unpack "$file" | sum >"$checksum"; fi
	elif [ -z "${INSTALL_KELP_SHA256:-}" ]; then
		fetch "$program.sha256" "$checksum"
	fi
	[ -z "${INSTALL_KELP_SHA256:-}" ] || echo "$INSTALL_KELP_SHA256" >"$checksum"
	read -r want _ <"$checksum" || true
	case $want in
	*[!0-9a-f]* | '') die "$program.sha256 does not contain a SHA-256 checksum" ;;
	esac
	if [ ! -f "$kelp" ] || [ "$(sum "$kelp")" != "$want" ]; then
		make_dir "$bin"
		kelp=$(next "$kelp")
		packed=$file
		if [ -z "$file" ]; then
			packed=$kelp.gz # every machine has gzip, but the file for zstd is smaller
			if command -v zstd >/dev/null; then packed=$kelp.zst; fi
			fetch "$program.${packed##*.}" "$packed"
		fi
		unpack "$packed" >"$kelp" || die "cannot unpack $packed to $bin"
		[ -n "$file" ] || rm "$packed"
		got=$(sum "$kelp")
		[ "$got" = "$want" ] || die "$program has the SHA-256 checksum $got, want $want: the file is damaged, or its .sha256 file is from another build"
		chmod 755 "$kelp"
		staged="$staged $bin/kelp"
		flush "$kelp" & # slow; install_files waits for it
	fi
	check_signature
	mkdir "$work/files"
	"$kelp" packaging "$work/files" 2>"$work/error" || die "$program does not run on this machine: $(cat "$work/error")"
	read -r version <"$work/files/version"
	case ${asked:-} in
	v[0-9]*.*.*) [ "$version" = "$asked" ] || [ "${version%%+*}" = "$asked" ] || die "$program is version $version, not $asked" ;;
	esac
}

# choose_keys sets keys to the public keys of which one must have signed the program, if any.
choose_keys() {
	keys=
	if [ -n "${INSTALL_KELP_PUBLIC_KEY:-}" ]; then
		[ -r "$INSTALL_KELP_PUBLIC_KEY" ] || die "INSTALL_KELP_PUBLIC_KEY does not name a file"
		keys=$(LC_ALL=C tr -cd 'A-Za-z0-9+/=-' <"$INSTALL_KELP_PUBLIC_KEY" | grep -o 'BEGINPUBLICKEY-----[^-]*' | sed 's/.*-//')
		[ -n "$keys" ] || die "$INSTALL_KELP_PUBLIC_KEY is not a PEM file with a PUBLIC KEY"
		return
	fi
	[ -n "$default_keys" ] || return 0
	[ -z "${INSTALL_KELP_SHA256:-}" ] || return 0 # the user has chosen exactly this program
	[ "$kelp" != "$bin/kelp" ] || return 0        # it is installed already
	# A join or a recovery uses the binary of another machine, which has no .sig file.
	if [ -n "$file" ] && [ ! -e "$program.sig" ] && [ ! -e "$bin/kelp" ]; then
		info "$program.sig does not exist: installing your file without a check of its signature"
		return
	fi
	keys=$default_keys
}

check_signature() {
	choose_keys
	[ -n "$keys" ] || return 0
	command -v openssl >/dev/null || die "openssl is required to verify the signature: install it"
	signature=$work/sig
	unsigned="for an unsigned build of your own, set only INSTALL_KELP_SHA256 to its checksum"
	if [ -n "$file" ]; then
		cp "$program.sig" "$signature" 2>/dev/null || die "$program.sig does not exist: copy it from the release; $unsigned"
	else
		(fetch "$program.sig" "$signature") || die "cannot verify $program without its signature; $unsigned"
	fi
	for key in $keys; do
		echo "$key" | openssl base64 -d -A >"$work/key"
		if openssl dgst -sha256 -keyform DER -verify "$work/key" -signature "$signature" "$kelp" >/dev/null 2>&1; then return; fi
	done
	[ -z "${INSTALL_KELP_PUBLIC_KEY:-}" ] || die "$program is not signed by the key in $INSTALL_KELP_PUBLIC_KEY"
	die "$program is not signed by a key of this script: it was altered, or needs another key in INSTALL_KELP_PUBLIC_KEY"
}

# next FILE and old FILE print the names of its new version and its backup.
next() { echo "$(dirname "$1")/.$(basename "$1").new"; }
old() { echo "$(dirname "$1")/.$(basename "$1").old"; }

make_dir() {
	[ ! -d "$1" ] || return 0
	make_dir "$(dirname "$1")"
	mkdir "$1" || die "cannot create $1"
	created="$1 $created"
}

# stage FILE TARGET MODE copies a file to the directory of its target, unless they are equal.
stage() {
	if [ -f "$2" ] && [ "$(sum "$1")" = "$(sum "$2")" ]; then return; fi
	make_dir "$(dirname "$2")"
	staged="$staged $2"
	(umask 077 && cp "$1" "$(next "$2")") || die "cannot write to $(dirname "$2")"
	chmod "$3" "$(next "$2")"
}

stage_packaging() {
	if [ "$bin" != /usr/local/bin ]; then # it is not in the PATH of services
		sed -i -e "s#^bin=/usr/local/bin\$#bin=$bin#" -e "s#^ExecStart=kelp #ExecStart=$bin/kelp #" -e "s#^command=.*#command=$bin/kelp#" "$work"/files/kelp*
	fi
	for script in kelp-killall.sh kelp-uninstall.sh; do
		stage "$work/files/$script" "$bin/$script" 755
	done
	case $init in
	systemd)
		mode=644 unit=$work/files/$service.service
		if [ "$(systemctl --version | sed -n '1s/^systemd \([0-9]*\).*/\1/p')" -ge 254 ]; then
			sed -i -e '/^RestartSec=/a RestartSteps=5' -e '/^RestartSec=/a RestartMaxDelaySec=1min' "$unit"
		fi
		;;
	openrc) mode=755 unit=$work/files/kelp.openrc ;;
	esac
	stage "$unit" "$(service_file $service)" "$mode"
}

# stage_needrestart keeps needrestart from restarting kelp. It keeps an existing rule, which the user may
# have changed. Older versions of kelp lack the file.
stage_needrestart() {
	[ -d "${needrestart_rule%/*}" ] && [ -f "$work/files/needrestart.conf" ] || return 0
	[ -e "$needrestart_rule" ] || stage "$work/files/needrestart.conf" "$needrestart_rule" 644
}

# stage_releases records the URL of the list. It is not in the settings, which an older kelp would reject.
stage_releases() {
	[ -n "$default_releases" ] || return 0
	echo "$default_releases" >"$work/releases"
	stage "$work/releases" $releases_file 644
}

# stage_settings writes the flags and the KELP_ variables to a configuration file, and the token to
# a separate file. kelp validates them.
stage_settings() {
	[ $given = yes ] || return 0
	if [ -n "${KELP_URL:-}" ]; then
		KELP_SERVER=$KELP_URL
		export KELP_SERVER
	fi
	if [ -n "${KELP_TOKEN:-}" ]; then
		printf '%s\n' "$KELP_TOKEN" >"$work/token"
		stage "$work/token" $token_file 600
		KELP_TOKEN_FILE=$token_file # installed later
	elif [ -z "${KELP_TOKEN_FILE:-}" ] && [ -f $token_file ] && ! token_removed; then
		KELP_TOKEN_FILE=$token_file
	fi
	if [ -n "${KELP_TOKEN_FILE:-}" ]; then export KELP_TOKEN_FILE; fi
	unset KELP_URL KELP_TOKEN
	"$kelp" config write "$@" "$work/given" || die "invalid settings"
	keep_cluster
	if [ "$role" = agent ] && ! grep -q '^server:' "$work/given" && [ ! -f $etc/config.yaml ]; then
		die "an agent requires KELP_URL, the URL of a server such as https://HOST:6443, and KELP_TOKEN, a join token"
	fi
	{
		echo "# Written by install.sh, which replaces this file when it gets other settings."
		echo "# Files in this directory with a later name take precedence."
		cat "$work/given"
	} >"$work/settings"
	stage "$work/settings" $settings 600
}

# token_removed returns true if the settings of an installed server name no token file, as after a
# rotation of the token. The file then has the old one.
token_removed() { [ "$role" = server ] && installed kelp && ! grep -qs '^tokenFile:' $settings; }

# keep_cluster adds the installed settings that can never change to the given ones, such as the data
# directory. It fails if the given ones contradict the cluster that this machine belongs to, or if
# other settings of the machine override them or make them invalid.
keep_cluster() {
	"$kelp" node reinstall --help 2>/dev/null | grep -q TOKENFILE || return 0 # a version without this command
	set -- $settings "$work/given"
	if [ "$role" = agent ]; then set -- --agent "$@"; fi
	if [ -f "$work/token" ]; then set -- "$@" "$work/token"; fi
	"$kelp" node reinstall "$@" || die "kelp would not run with these settings on this machine"
}

# stage_proxy writes the proxy variables to the environment file of the service, and keeps its other
# lines. Without a proxy, it keeps the file, also if NO_PROXY is set. The variables for image pulls,
# which start with CONTAINERD_, are replaced separately.
stage_proxy() {
	given=
	if proxy_variables | grep -qiE '^https?_proxy$'; then given='(https?|no)_proxy'; fi
	if proxy_variables | grep -qi '^CONTAINERD_'; then given="${given:+$given|}CONTAINERD_(https?|no)_proxy"; fi
	[ -n "$given" ] || return 0
	names=$(proxy_variables | grep -iE "^($given)\$")
	if [ -e "$environment" ]; then
		grep -aviE "^[[:space:]]*($given)=" "$environment" >"$work/environment" || [ $? = 1 ] || die "cannot read $environment"
	fi
	for name in $names; do
		eval "value=\$$name"
		case $value in
		*[\'\\]*) die "$name contains a quote or a backslash: replace it with %27 or %5C" ;;
		esac
		echo "$name='$value'" >>"$work/environment"
	done
	stage "$work/environment" "$environment" 600
}

# check_host prints warnings, and fails if kelp cannot run on this machine.
check_host() {
	if runs $service; then return; fi
	if [ "$role" = agent ]; then set -- --agent "$@"; fi
	if [ -f "$(next $token_file)" ]; then KELP_TOKEN_FILE=$(next $token_file); fi
	passed=yes
	"$kelp" check "$@" >"$work/check" 2>&1 || passed=no
	sed -e '/^good /d' -e '/^Run as root: /d' "$work/check" >&2
	host_remedy=$(sed -n '/^Run as root: /p' "$work/check") # clean_up prints it last
	[ $passed = yes ] || die "kelp cannot run on this machine yet"
	if [ -f "$(next $token_file)" ]; then KELP_TOKEN_FILE=$token_file; fi
}

# show_changes prints what changes, without secrets.
show_changes() {
	if [ -n "$former" ]; then
		info "replacing the service $former with $service"
		for overrides in "/etc/systemd/system/$former.service.d" "/etc/conf.d/$former"; do
			[ ! -e "$overrides" ] || info "$overrides does not apply to $service"
		done
	elif [ $first = yes ]; then
		info "installing kelp $version as the service $service"
		return
	fi
	for target in $staged; do
		case $target in
		"$bin/kelp") info "$target: $("$target" --version 2>/dev/null | sed -n '1s/.* //p') -> $version" ;;
		"$settings")
			info "$target changes:"
			for side in "$target" "$(next "$target")"; do
				sed -n -e '/^#/d' -e 's#//.*@#//(redacted)@#' -e p "$side" 2>/dev/null >"$work/side.$(basename "$side")" || true
			done
			diff -U 1 "$work/side.$(basename "$target")" "$work/side.$(basename "$(next "$target")")" | sed -e 1,3d -e 's/^/    /' >&2 || true
			;;
		*) info "$target changes" ;;
		esac
	done
}

# upgrade_running upgrades a running kelp of another version with "kelp upgrade". install_files
# installs the other new files afterwards.
upgrade_running() {
	case " $staged " in *" $bin/kelp "*) ;; *) return 0 ;; esac
	runs "${former:-$service}" || return 0
	if [ "${INSTALL_KELP_SKIP_START:-}" = true ]; then # the next restart has no rehearsal
		"$kelp" upgrade check-data >&2 || die "kelp $version cannot replace the kelp that is running"
		return 0
	fi
	[ "$("$bin/kelp" --version 2>/dev/null | sed -n '1s/.* //p')" != "$version" ] || return 0
	wait
	"$bin/kelp" upgrade --sha256="$want" --timeout="${INSTALL_KELP_TIMEOUT:-300}s" "$(next "$bin/kelp")" >&2 || die "failed to upgrade kelp"
	rm -f "$(next "$bin/kelp")"
	others=
	for target in $staged; do
		[ "$target" = "$bin/kelp" ] || others="$others $target"
	done
	staged=$others upgraded=yes
}

# install_files moves the new files to their targets, and keeps backups until the end.
install_files() {
	wait
	for target in $staged; do
		flush "$(next "$target")"
	done
	for target in $staged; do
		[ ! -e "$target" ] || ln -f "$target" "$(old "$target")" 2>/dev/null || cp -p "$target" "$(old "$target")"
		placed="$placed $target"
		mv -f "$(next "$target")" "$target"
	done
	# After a power cut, the old program must not meet data that the new one has migrated.
	for target in $staged; do
		flush "$(dirname "$target")"
	done
	for name in kubectl ctr crictl; do
		if [ -L "$bin/$name" ]; then continue; fi
		if command -v $name >/dev/null || [ -e "$bin/$name" ]; then
			[ $first = no ] || info "keeping the $name that is installed; for this cluster, run kelp $name"
			continue
		fi
		placed="$placed $bin/$name"
		ln -s kelp "$bin/$name"
	done
	make_dir $etc # also without settings, because users put files there before the first start
	if [ $init = systemd ]; then systemctl daemon-reload; fi
}

# start_at_boot enables or disables the service.
start_at_boot() {
	if [ "${INSTALL_KELP_SKIP_ENABLE:-}" = true ]; then
		disable_service $service
	else
		enabled $service || enable_service $service
	fi
}

enabled() {
	case $init in
	systemd) systemctl is-enabled --quiet "$1.service" 2>/dev/null ;;
	openrc) [ -e "/etc/runlevels/default/$1" ] ;;
	esac
}

enable_service() {
	case $init in
	systemd) systemctl enable --quiet "$1.service" ;;
	openrc) rc-update --quiet add "$1" default ;;
	esac
}

disable_service() {
	case $init in
	systemd) systemctl disable --quiet "$1.service" ;;
	openrc) ! enabled "$1" || rc-update --quiet delete "$1" default ;;
	esac
}

# stop_service NAME stops a service. Its pods keep running.
stop_service() {
	case $init in
	systemd) systemctl stop "$1.service" ;;
	openrc) rc-service "$1" stop >&2 ;;
	esac
}

# stop_former stops the service of the other role. Its file stays until the script ends.
stop_former() {
	[ -n "$former" ] || return 0
	if enabled "$former"; then was_enabled=yes; fi
	changing=yes
	disable_service "$former"
	stop_service "$former"
}

# end_change completes a change of the role. If a server has failed before it joined, the machine is
# restored and runs as an agent again. A server that has left cannot run again.
end_change() {
	if [ "$1" != 0 ] && [ "$role" = server ]; then
		stop_service $service || true
		if "$bin/kelp" check --agent >/dev/null 2>&1; then
			disable_service $service
			if [ $init = systemd ]; then systemctl reset-failed $service.service 2>/dev/null || true; fi
			[ $was_enabled = no ] || enable_service "$former"
			info "this machine remains an agent"
			service=$former complete=no rejected=yes
			return
		fi
		restart_service || true
	fi
	complete=yes rejected=no # the previous settings are those of the other role
	rm -f "$(service_file "$former")"
	if [ "$role" = agent ] && [ "${KELP_TOKEN_FILE:-$token_file}" != $token_file ] && ! grep -qsF $token_file $etc/config.yaml $etc/config.yaml.d/*.yaml; then
		rm -f $token_file # the server token, which no setting names any more
	fi
	if [ $init = systemd ]; then
		systemctl reset-failed "$former.service" 2>/dev/null || true
		systemctl daemon-reload
	fi
}

# clean_up runs at exit. It restores the machine if the installation is incomplete.
clean_up() {
	status=$?
	trap - EXIT
	if [ $changing = yes ]; then end_change $status || true; fi
	if [ $complete = no ]; then
		for target in $placed; do
			if [ -e "$(old "$target")" ]; then mv -f "$(old "$target")" "$target"; else rm -f "$target"; fi
		done
		if [ -n "$placed" ] && [ $init = systemd ]; then systemctl daemon-reload || true; fi
		if [ $rejected = yes ]; then restart_service || true; fi
	fi
	for target in $staged $bin/kelp; do
		rm -f "$(next "$target")" "$(old "$target")"
	done
	if [ $complete = no ]; then
		for dir in $created; do rmdir "$dir" 2>/dev/null || true; done
		[ $status = 0 ] || [ $reran = yes ] || [ $upgraded = yes ] || info "nothing was changed"
	fi
	[ -z "${host_remedy:-}" ] || printf '%s\n' "$host_remedy" >&2
	rm -rf "$work" "$(next "$bin/kelp")".*
	exit $status
}

runs() {
	case $init in
	systemd) systemctl is-active --quiet "$1.service" ;;
	openrc) rc-service --quiet "$1" status >/dev/null 2>&1 ;;
	esac
}

# property NAME prints a property of the systemd unit.
property() { systemctl show --property="$1" --value $service.service; }

# restart_kelp starts or restarts kelp and waits until it is ready.
restart_kelp() {
	case $init in
	systemd)
		before=$(property InvocationID)
		restart_service
		wait_for_unit
		;;
	openrc) restart_service || failed "kelp failed to start" ;;
	esac
	wait_until_ready
}

restart_service() {
	case $init in
	systemd) systemctl restart --no-block $service.service ;;
	openrc) rc-service $service restart >&2 ;;
	esac
}

# outdated returns true if the running kelp is another version than the installed one, or has settings
# that need a restart, as after INSTALL_KELP_SKIP_START.
outdated() {
	"$bin/kelp" status >"$work/status" 2>&1 || true
	grep -q '^configuration: .*needs restart: ' "$work/status" && return
	runs_other_version
}

# runs_other_version returns true if the last status is that of a kelp with another version.
runs_other_version() {
	grep '^node .* API at ' "$work/status" | grep -qvF "kelp $version, "
}

# wait_for_unit waits until the unit is active, and prints its status every few seconds.
wait_for_unit() {
	said=$(date +%s)
	while :; do
		if [ "$(property InvocationID)" != "$before" ]; then # not the previous start
			case $(property SubState) in
			running) return ;;
			failed | dead | auto-restart*) failed "kelp failed to start" ;;
			esac
			if [ $(($(date +%s) - said)) -ge 5 ]; then
				info "$(property StatusText)"
				said=$(date +%s)
			fi
		fi
		[ "$(date +%s)" -lt $deadline ] || failed "kelp is not ready after ${INSTALL_KELP_TIMEOUT:-300} seconds"
		sleep 0.2
	done
}

wait_until_ready() {
	ready=yes
	wait_for_status || ready=no
	if [ $ready = no ] && ! grep -q ' is not ready: \([0-9]*\) of \1 components ready' "$work/status"; then
		cat "$work/status" >&2
		failed "kelp is not ready after ${INSTALL_KELP_TIMEOUT:-300} seconds"
	fi
	if grep 'invalid, ignored' "$work/status" >&2; then
		case "$placed " in
		' ' | *" $bin/kelp "*) ;; # the old program may not open the data any more
		*) complete=no rejected=yes ;;
		esac
		die "kelp runs with its last valid configuration, not with the new settings: correct them and run this script again"
	fi
	if runs_other_version; then
		die "the service runs another version than $version: see $(service_file $service) and what overrides it"
	fi
	sed -n -e '/^error: /d' -e '/^PROBLEM /,$p' "$work/status" >&2
	[ $ready = no ] || return 0
	if [ $changing = yes ]; then end_change 0; fi
	changing=no
	die "kelp is installed and runs, but its pods do not work yet: fix the problem above, then run kelp status --wait"
}

# wait_for_status fails at the deadline, or as soon as kelp is sure that a path of pods is blocked.
wait_for_status() {
	while :; do
		left=$((deadline - $(date +%s)))
		"$bin/kelp" status --wait --timeout=$((left < 1 ? 1 : left > 15 ? 15 : left))s >"$work/status" 2>&1 && return
		[ "$(date +%s)" -lt $deadline ] || return 1
		"$bin/kelp" status >"$work/known" 2>&1 || ! grep -q '^path-blocked ' "$work/known" || return 1
		sleep 1
	done
}

failed() {
	case $init in
	systemd)
		journalctl --unit=$service.service --lines=10 --no-pager --output=cat >&2 || true
		[ -z "$former" ] || die "$1: see journalctl -u $service"
		die "$1: see journalctl -u $service. $service keeps retrying in the background: stop it with systemctl stop $service"
		;;
	openrc)
		tail -n 10 /var/log/$service.log >&2 || true
		die "$1: see /var/log/$service.log"
		;;
	esac
}

# setting NAME prints the value of a setting.
setting() { awk -v name="$1" '$1 == name { print $2 }' "$work/config"; }

# join_command ROLE prints the command to run on another machine, with TOKEN instead of a token.
join_command() {
	if [ -n "${INSTALL_KELP_BIN:-}" ]; then
		echo "INSTALL_KELP_BIN=kelp KELP_URL=$api KELP_TOKEN=TOKEN sh install.sh $1"
		return
	fi
	how=
	[ "$url" = "$default_url" ] || how="INSTALL_KELP_URL=$url "
	[ -z "${INSTALL_KELP_CHANNEL:-}" ] || how="${how}INSTALL_KELP_CHANNEL=$INSTALL_KELP_CHANNEL "
	[ -z "${INSTALL_KELP_VERSION:-}" ] || how="${how}INSTALL_KELP_VERSION=$INSTALL_KELP_VERSION "
	[ -z "${INSTALL_KELP_SHA256:-}" ] || how="${how}INSTALL_KELP_SHA256=$INSTALL_KELP_SHA256 "
	echo "curl -sfL ${default_url:-$url}/install.sh | ${how}KELP_URL=$api KELP_TOKEN=TOKEN sh -s - $1"
}

# print_next_steps prints how to use the cluster and how to add machines.
print_next_steps() {
	"$bin/kelp" config >"$work/config" || true
	echo "kelp $version is ready: $role $(setting node.name)"
	[ $first = yes ] || return 0
	case :$PATH: in *":$bin:"*) ;; *) info "$bin is not in PATH: add it, or run $bin/kelp" ;; esac
	if [ "$role" = agent ]; then
		echo "List the nodes:   kelp kubectl get nodes   (on a server)"
		return
	fi
	address=$(setting api.virtualAddress)
	case $address in [0-9a-f]*[.:]*) ;; *) address=$(setting api.advertiseAddress) ;; esac
	case $address in *:*) address="[$address]" ;; esac
	api=https://$address:$(setting api.httpsPort)
	# Do not print a token: CI systems and cloud-init store the output in logs.
	cat <<END
List all pods:    kelp kubectl get pods -A           # as root
Use your laptop:  kelp kubeconfig >kelp.yaml         # prints a kubeconfig for other machines
Add a worker:     kelp token create                  # prints the TOKEN for the command below
                  $(join_command agent)
Add a server:     kelp token create --role=server
                  $(join_command server)
END
}

# install_kelp FLAG… installs kelp with these flags.
install_kelp() {
	choose_source
	get_program
	stage_packaging
	stage_needrestart
	stage_releases
	stage_settings "$@"
	stage_proxy
	check_host "$@"
	restart=no first=no
	installed $service || first=yes
	if [ -n "$staged" ]; then
		show_changes
		upgrade_running
		install_files
	fi
	start_at_boot
	complete=yes
	stop_former
	for target in $staged; do
		case $target in *.sh | "$releases_file" | "$needrestart_rule") ;; *) restart=yes ;; esac
	done
	deadline=$(($(date +%s) + ${INSTALL_KELP_TIMEOUT:-300}))
	if [ "${INSTALL_KELP_SKIP_START:-}" = true ]; then
		info "installed kelp $version; not started or restarted, because INSTALL_KELP_SKIP_START is true"
	elif [ $restart = yes ] || ! runs $service || outdated; then
		restart_kelp
		print_next_steps
	elif [ -n "$staged" ] || [ $upgraded = yes ]; then
		wait_until_ready
		print_next_steps
	else
		wait_until_ready
		info "kelp $version is already installed with these settings and running: nothing was changed"
	fi
}

main() {
	url=${INSTALL_KELP_URL:-$default_url}
	url=${url%/}
	staged='' placed='' created='' complete=no init=none reran=no rejected=no upgraded=no
	former='' changing=no was_enabled=no
	work=$(mktemp -d)
	trap clean_up EXIT
	trap 'exit 130' INT TERM HUP
	read_k3s
	set -f
	# shellcheck disable=SC2086 # split into words
	set -- ${INSTALL_KELP_EXEC:-} "$@"
	set +f
	unset INSTALL_KELP_EXEC
	# Move a token from the arguments to the environment, so that it is on no command line.
	count=$#
	while [ "$count" -gt 0 ]; do
		case $1 in
		--token=* | -t=*)
			export KELP_TOKEN="${1#*=}"
			[ "$count" -le 1 ] || check_after_token "$2"
			;;
		--token | -t)
			[ "$count" -gt 1 ] || die "$1 has no value"
			export KELP_TOKEN="$2"
			shift
			count=$((count - 1))
			[ "$count" -le 1 ] || check_after_token "$2"
			;;
		*) set -- "$@" "$1" ;;
		esac
		shift
		count=$((count - 1))
	done
	check_variables "$@"
	become_root "$@"
	detect_host
	set_role "$@"
	choose_bin
	case ${1:-} in server | agent) shift ;; esac
	install_kelp "$@"
}

main "$@"
