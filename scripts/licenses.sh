# shellcheck shell=bash disable=SC2154 # functions.sh sets the variables
# Functions for scripts/build that collect the license notices of all that is in the binary.

# go_parts PROGRAM MODULE CGO ARGUMENT… prints the packages of other modules in a program, for
# scripts/mklicenses.
go_parts() {
	local name=$1 module=$2 cgo=$3 format
	shift 3
	# shellcheck disable=SC2016 # a template of Go
	printf -v format '{{if and .Module (not .Module.Main)}}{{with or .Module.Replace .Module}}go\t%s\t{{.Path}}\t{{.Version}}\t{{.Dir}}\t{{$.Dir}}{{end}}{{end}}' "$name"
	CGO_ENABLED=$cgo "$progress" "download for $name" go list -C "$modules/$module" -deps -f "$format" "$@"
}

# embedded_parts prints the packages of the embedded programs. It fails for a program that the
# function program has not built, because its parts are unknown.
embedded_parts() {
	local file recipe
	while IFS= read -r file; do
		[[ $file != "$programs/images/pause" ]] || continue # kelp's own C code
		[[ -f $(recipe_of "$file") ]] || { echo "the licenses of $file are unknown: run make build, or add it to scripts/licenses.sh" >&2 && return 1; }
		mapfile -t recipe <"$(recipe_of "$file")"
		go_parts "${file##*/}" "${recipe[@]}"
	done < <(find "$programs"/{payload,images} -type f)
}

# debian_parts prints the Debian packages in the binary, and the sources that restic is built with. Those
# from Debian 13 are not installed, so they have the path of their copyright file.
debian_parts() {
	local package users version restic=.build/restic/$arch
	scripts/debian-parts "$arch" | while read -r package users; do
		version=$(scripts/debian-parts "$arch" "$package" | sed -n 's/^Version: //p')
		printf 'debian\t%s\t%s\t%s' "$users" "$package" "$version"
		[[ $users != restic ]] || printf '\t%s' "$restic/copyright/$package"
		echo
	done
	while IFS='=' read -r package version; do
		printf 'debian\trestic\t%s\t%s\t%s\n' "$package" "$version" "$restic/copyright/$package"
	done <"$restic/built-using"
}

# collect_licenses OVERLAY writes licenses.txt and licenses.txt.gz to the build directory.
collect_licenses() {
	local parts=$build/parts output=$build/licenses.txt print
	go_parts kelp ../.. 1 -overlay "$1" ./cmd/kelp >"$parts"
	debian_parts >>"$parts"
	print=$(fingerprint "$parts" "$build"/stamps/program-{payload,images}-* LICENSE scripts/licenses.sh scripts/mklicenses/*)
	unchanged licenses "$print" "$output" "$output.gz" && return
	embedded_parts >>"$parts"
	on_host "$progress" "collect the licenses" go run ./scripts/mklicenses -own LICENSE -goroot "$(go env GOROOT)" <"$parts" >"$output.new"
	mv "$output.new" "$output"
	gzip --no-name --best --keep --force "$output"
	done_with licenses "$print"
}
