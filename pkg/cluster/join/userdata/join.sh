#!/bin/sh
# Installs kelp and joins a cluster. The arguments are the URL of a server, the URL of install.sh's
# directory or - for the server, and the arguments of install.sh.
set -eu
case $* in
*CI_MISSING_JINJA_VAR*) echo "cloud-init does not know a variable in: $*" >&2 && exit 1 ;;
esac
umask 077
dir=$(dirname "$0")
KELP_URL=$1 from=$2
shift 2
KELP_TOKEN=$(cat "$dir/token")
export KELP_URL KELP_TOKEN

# download FILE URL OPTION... retries for ten minutes, unless the request is rejected.
download() {
	file=$dir/$1 url=$2
	shift 2
	for _ in $(seq 120); do
		: >"$file"
		code=$(curl --silent --show-error --globoff --connect-timeout 10 --speed-time 60 --output "$file" --write-out '%{http_code}' "$@" "$url") || code=000
		case $code in
		200) return ;;
		000 | 408 | 429 | 5??) sleep 5 ;;
		*) break ;;
		esac
	done
	echo "kelp: failed to download $url: status $code: $(head -c 500 "$file")" >&2
	exit 1
}

command -v curl >/dev/null || { echo "kelp: curl is required: add it to the image" >&2 && exit 1; }
if [ "$from" = - ]; then
	sed 's/^/Authorization: Bearer /' "$dir/token" >"$dir/header"
	arch=$(uname -m | sed -e s/x86_64/amd64/ -e s/aarch64/arm64/)
	for name in install.sh "kelp-$arch"; do
		download "$name" "$KELP_URL/v1-kelp/install/$name" --cacert "$dir/ca.crt" --header "@$dir/header"
	done
	export INSTALL_KELP_BIN="$dir/kelp-$arch"
else
	download install.sh "$from/install.sh" --location --proto-redir =https
	export INSTALL_KELP_URL="$from"
fi
sh "$dir/install.sh" "$@"
rm -r "$dir"
