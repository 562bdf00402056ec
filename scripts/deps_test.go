package scripts

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// ownApt makes the real apt and dpkg use only the files of the sandbox.
const ownApt = `export APT_CONFIG=$PWD/apt.conf DPKG_ADMINDIR=$PWD/var/lib/dpkg
`

// addArchive is a function that takes a name, an origin, a label and packages, and adds them to apt's sources.
const addArchive = `add_archive() {
	mkdir "$1"
	for package in "${@:4}"; do printf 'Package: %s\nVersion: 1\nArchitecture: all\nFilename: none\nSize: 1\n\n' "$package"; done >"$1/Packages"
	printf 'Origin: %s\nLabel: %s\nDate: Thu, 01 Jan 2026 00:00:00 UTC\nSHA256:\n %s %s Packages\n' "$2" "$3" \
		"$(sha256sum <"$1/Packages" | cut -c1-64)" "$(wc -c <"$1/Packages")" >"$1/Release"
	echo "deb [trusted=yes] file:$PWD/$1 ./" >>etc/apt/sources.list
}
`

// newSystem returns a sandbox whose apt has the archives that a script adds, and whose user seems to be
// root. An installation only records its packages in the file installed.
func newSystem(t *testing.T, archives string) sandbox {
	t.Helper()
	need.Programs(t, "apt-get", "bash", "dpkg", "flock")
	s := newSandbox(t, "debian-sources", "deps", "progress")
	s.write("scripts/toolchain", "#!/bin/sh\n")
	s.write("bin/id", "#!/bin/sh\necho ${USER_ID:-0}\n")
	s.write("bin/apt-get", "#!/bin/sh\n[ $1 = install ] || exec /usr/bin/apt-get \"$@\"\necho \"$*\" >installed\n")
	s.write("var/lib/dpkg/status", "")
	s.write("apt.conf", `Dir "`+s.dir+`"; APT::Sandbox::User "root";`+"\n")
	s.mustRun(ownApt + addArchive + "mkdir -p etc/apt/{apt.conf,preferences}.d var/lib/apt/lists var/cache/apt\n" + archives + "\napt-get update")
	return s
}

func TestDepsSaysWhatAnotherSystemLacks(t *testing.T) {
	s := newSystem(t, "add_archive main Ubuntu Ubuntu shellcheck")
	for _, c := range []struct{ command, want string }{
		{"scripts/deps lint publish", "nothing was installed: gh\n"},
		{"scripts/deps lint image", "set DEBIAN_MIRROR"},
		{"USER_ID=1000 scripts/deps lint", "sudo apt-get install shellcheck\n"},
		{"mkdir few; ln -s $(type -P bash dirname) few; PATH=$PWD/few scripts/deps", "this system has no apt-get"},
	} {
		out, err := s.run(ownApt + c.command)
		if err == nil || !strings.Contains(out, c.want) {
			t.Errorf("%s: %v, want the error %q in\n%s", c.command, err, c.want, out)
		}
		s.mustRun("test ! -e installed")
	}
	if out := s.mustRun(ownApt + "scripts/deps browser"); !strings.Contains(out, "warning: apt has no package chromium") {
		t.Errorf("without a browser, it printed %q", out)
	}
}

func TestDepsRemovesAnArchitectureThatTheMirrorsLack(t *testing.T) {
	s := newSystem(t, "add_archive main Ubuntu Ubuntu shellcheck")
	out, err := s.run(ownApt + "[ $(dpkg --print-architecture) = arm64 ] && other=amd64; scripts/deps cross-${other:-arm64}")
	if err == nil || !strings.Contains(out, "libseccomp-dev:") {
		t.Errorf("a cross build without its packages: %v\n%s", err, out)
	}
	if left := s.mustRun(ownApt + "test -e var/lib/dpkg/arch; dpkg --print-foreign-architectures"); left != "" {
		t.Errorf("dpkg still has the architecture %s", left)
	}
}

func TestSourcesIncludeSecurityUpdates(t *testing.T) {
	const debian = "add_archive other Docker Docker a; add_archive main Debian Debian a\n"
	for _, c := range []struct{ name, archives, variables, main, security string }{
		{"Debian", debian + "add_archive fixes Debian Debian-Security a", "", "file:/main", "file:/fixes"},
		{"Debian without security updates", debian, "", "file:/main", "file:/main-security"},
		{"a list of mirrors", debian + `echo "file:$PWD/main" >list; echo "deb [trusted=yes] mirror+file:$PWD/list ./" >etc/apt/sources.list`, "", "file:/main", "file:/main-security"},
		{"Ubuntu", "add_archive main Ubuntu Ubuntu a", "DEBIAN_MIRROR=http://mirror.test/debian/ ", "http://mirror.test/debian", "http://mirror.test/debian-security"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSystem(t, c.archives)
			out := s.mustRun(ownApt + c.variables + `scripts/debian-sources trixie | cut -d' ' -f3,4 | sed -e "s|$PWD||" -e 's|/\. | |'`)
			want := c.main + " trixie\n" + c.main + " trixie-updates\n" + c.security + " trixie-security\n"
			if out != want {
				t.Errorf("the sources are\n%swant\n%s", out, want)
			}
		})
	}
}
