# shellcheck shell=bash
# Functions for the other scripts. They store programs and the fingerprints of their inputs in .build,
# so that a second run with the same inputs does nothing.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
build=$root/.build
modules=$root/scripts/modules
progress=$root/scripts/progress

# Run one build at a time, because one embeds the output of another.
mkdir -p "$build"
exec {lock}>"$build/lock"
flock "$lock"

# Use the flags of the environment: with others, everything would be compiled again. The -tags of a
# program replace them.
goflags=$(go env GOFLAGS)
# Programs for another architecture (GOARCH) are built in a directory of their own, because the
# source tree contains only those of this machine.
arch=$(go env GOARCH)
foreign=
[[ $arch == "$(go env GOHOSTARCH)" ]] || foreign=$arch
build+=${foreign:+/$foreign}
programs=$build/programs

# embedded PACKAGE prints the directory whose files the package embeds.
embedded() {
	if [[ $foreign ]]; then echo "$build/embedded/$1"; else echo "$root/pkg/node/$1/embedded"; fi
}

# on_host COMMAND… runs a command without the settings of a cross build.
on_host() { env --unset=GOARCH --unset=CC --unset=PKG_CONFIG_LIBDIR "$@"; }

# Static programs contain these libraries, so an update of them requires a new build.
libraries=$(dpkg-query --show "libc6-dev:$arch" "libc6-dev-$arch-cross" "libseccomp-dev:$arch" 2>/dev/null | grep '[0-9]$' || true)
toolchain="$(go env GOVERSION GOOS GOARCH CC) $goflags $libraries"

# fingerprint FILE|TEXT… prints a hash of the toolchain, the contents of the files and the texts.
fingerprint() {
	local word
	{
		echo "$toolchain"
		for word; do
			if [[ -f $word ]]; then cat "$word"; else echo "$word"; fi
		done
	} | sha256sum | cut -d' ' -f1
}

# unchanged NAME FINGERPRINT OUTPUT… returns true if the outputs were built from these inputs.
unchanged() {
	local stamp=$build/stamps/$1 want=$2 output
	shift 2
	[[ -f $stamp && $(<"$stamp") == "$want" ]] || return 1
	for output; do
		[[ -e $output ]] || return 1
	done
}

# done_with NAME FINGERPRINT records the inputs of the outputs.
done_with() {
	mkdir -p "$build/stamps"
	echo "$2" >"$build/stamps/$1"
}

# version_of MODULE PATH prints the version of a dependency of scripts/modules/MODULE.
version_of() {
	sed -n "s|^\(require \)\{0,1\}[[:space:]]*$2 \(v[^ ]*\).*|\2|p" "$modules/$1/go.mod" | head -n 1
}

# as_package MODULE PACKAGE DIRECTORY copies a package that scripts/modules/MODULE requires. A main
# package gets the name of the directory, and its function main the name Main, so that it can be
# imported: that is how several programs are linked into one.
as_package() {
	local files file
	mkdir -p "$3"
	files=$(cd "$modules/$1" && "$progress" "download ${3##*/}" go list -f '{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}' "$2")
	for file in $files; do
		sed -e "s/^package main$/package ${3##*/}/" -e 's/^func main()/func Main()/' "$file" >"$3/${file##*/}"
	done
}

sources=() # directories of the packages of the next program, if it belongs to kelp

# source_text prints the files of the packages in the array sources, without tests, in a fixed order.
source_text() {
	find "${sources[@]}" -maxdepth 1 -type f ! -name '*_test.go' ! -name '.*' -print0 | LC_ALL=C sort --zero-terminated | xargs --null cat
}

current=() # programs that this run built or found unchanged

# recipe_of PROGRAM prints the path of the file with the module and the arguments that have built it.
recipe_of() { echo "$build/recipes/${1#"$programs/"}"; }

# program OUTPUT MODULE PACKAGE [LDFLAGS [ARGUMENT…]] builds a static program from a module
# directory, with C if cgo=1 is set. For a program of kelp's own module, the array sources must
# contain the directories of its packages. With tests=1, the program runs the tests of the package.
# With INSPECT=COMMAND, it runs this command on the source instead of building it, for
# scripts/advisories.
program() {
	local output=$programs/$1 module=$2 package=$3 ldflags="-s -w ${4:-}" command=(build) print
	[[ ! ${tests:-} ]] || command=(test -c -vet=off)
	shift $(($# < 4 ? $# : 4))
	current+=("$output")
	if [[ ${INSPECT:-} ]]; then
		(cd "$modules/$module" && CGO_ENABLED=${cgo:-0} "$INSPECT" "$@" "$package")
		return
	fi
	printf '%s\n' "$module" "${cgo:-0}" "$@" "$package" | install -D --mode=644 /dev/stdin "$(recipe_of "$output")"
	print=$(fingerprint "$modules/$module/"{go.mod,go.sum} "$(cat "$modules/$module/"*.go 2>/dev/null)" \
		${sources:+"$(source_text)"} \
		"$package" "$ldflags" "${cgo:-0}" "$@")
	local stamp=program-${output#"$programs/"}
	stamp=${stamp//\//-} # payload/runtime/runc: program-payload-runtime-runc
	unchanged "$stamp" "$print" "$output" && return
	mkdir -p "$(dirname "$output")"
	rm -f "$output" # go does not notice a changed C library
	(cd "$modules/$module" && CGO_ENABLED=${cgo:-0} "$progress" "build ${output##*/}" \
		go "${command[@]}" -mod=readonly -ldflags "$ldflags" "$@" -o "$output" "$package")
	done_with "$stamp" "$print"
}

# prune DIRECTORY deletes programs that are no longer built, so that they are neither embedded nor
# listed in the SBOM.
prune() {
	local output stamp
	while IFS= read -r output; do
		[[ " ${current[*]} " != *" $output "* ]] || continue
		stamp=program-${output#"$programs/"}
		rm -f "$output" "$build/stamps/${stamp//\//-}"
	done < <(find "$programs/$1" -type f)
}
