//go:build e2e && release

package e2e

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// publishedProgram is the name of the binary in a release.
const publishedProgram = "kelp-" + runtime.GOARCH

// releaseRehearsal has an owner who publishes two releases, and the machine of a user.
type releaseRehearsal struct {
	page   *releasePage
	host   *scenario.Server
	first  string
	second string
}

// A user installs the first release, upgrades to the second and returns, without naming a key. The
// owner replaces the key in between.
func TestPublishedReleases(t *testing.T) {
	plan.Declare(t, plan.Needs{Hosts: 1, Limit: time.Hour})
	kubernetes := scenario.ModuleVersion("k8s.io/kubernetes")
	r := releaseRehearsal{page: startReleasePage(t), host: scenario.BareHost(t, "published"), first: kubernetes + "+kelp1", second: kubernetes + "+kelp2"}
	r.page.createKey(t, "first.pem")
	r.page.createKey(t, "second.pem")
	t.Run("mistakes of the owner", r.checkMistakes)

	r.page.mustRun(t, publishScript(r.first, "first.pem"))
	t.Run("notices and sources", r.checkNoticesAndSources)
	r.host.MustShell(t, r.installLine(""))
	r.checkRunning(t, r.first)

	r.page.mustRun(t, "SIGNING_KEY=../second.pem scripts/releases")
	r.page.mustRun(t, "openssl pkey -in ../second.pem -pubout >packaging/release-keys.pem")
	r.page.mustRun(t, publishScript(r.second, "second.pem"))
	r.host.AwaitOutput(t, "kelp upgrade --check | cut -d';' -f1", "kelp "+r.second+" is available")
	t.Run("refused upgrades", r.checkRefusals)
	t.Run("upgrade and rollback", r.checkUpgrade)
	t.Run("package", r.checkPackage)
}

func (r releaseRehearsal) installLine(variables string) string {
	return "curl -sfL " + r.page.latest() + "/install.sh | " + variables + " sh -"
}

// checkRunning checks the versions of the installed binary and of the running kubelet.
func (r releaseRehearsal) checkRunning(t *testing.T, tag string) {
	t.Helper()
	r.host.MustShell(t, "kelp status --wait")
	r.host.AwaitOutput(t, "kelp --version | sed -n 1p; kelp kubectl get nodes -o 'jsonpath={..kubeletVersion}'", "kelp "+tag+"\n"+tag)
}

func (r releaseRehearsal) checkMistakes(t *testing.T) {
	r.page.mustRun(t, "openssl ecparam -name prime256v1 -genkey -noout -out ../unknown.pem")
	for want, script := range map[string]string{
		"does not fit the Kubernetes": publishScript("v1.0.0", "first.pem"),
		"lacks the public key":        publishScript(r.first, "unknown.pem"),
	} {
		if out, err := r.page.run(t, script); err == nil || !strings.Contains(out, want) {
			t.Errorf("%v, want an error with %q, got\n%s", err, want, out)
		}
	}
}

// sameNotices compares the notices in the release files with those of the binary.
const sameNotices = `
bin/kelp licenses >../notices
cmp ../notices dist/licenses-$ARCHS.txt
file=usr/share/doc/kelp/copyright
dpkg-deb --fsys-tarfile dist/kelp-$ARCHS.deb | tar -xO ./$file | cmp ../notices
rpm -qp --dump dist/kelp-$ARCHS.rpm | grep "^/$file .* $(sha256sum <../notices | cut -d' ' -f1) "
layer=$(tar -xOf dist/kelp-$ARCHS.oci.tar manifest.json | grep -oP '"Layers": \["\K[^"]*')
mkdir ../image
tar -xOf dist/kelp-$ARCHS.oci.tar "$layer" | tar -xz -C ../image usr/share var/lib/dpkg
cmp ../notices ../image/$file
test -s ../image/usr/share/common-licenses/GPL-2
`

// missingSources prints each Debian package in the binary or the image that lacks its source or its
// notice. dpkg says what the sources are.
const missingSources = `
tar -xf dist/sources.tar -C ..
tar -xOf ../sources/kelp.tar.gz kelp/VERSION | cmp dist/version
cd ..
mkdir dpkg
for file in image/var/lib/dpkg/status.d/*; do
	test -s "image/usr/share/doc/${file##*/}/copyright" || echo "notice of ${file##*/}"
	cat "$file" - <<<$'Status: install ok installed\n' >>dpkg/status
done
restic=$OLDPWD/.build/restic/$ARCHS
mkdir dpkg-restic
for file in "$restic"/control/*; do cat "$file" - <<<$'Status: install ok installed\n'; done >dpkg-restic/status
format='${source:Package}_${source:Version}\n'
dpkg-query --admindir=dpkg --show --showformat="$format" >wanted
test -s wanted
dpkg-query --show --showformat="$format" busybox-static ca-certificates libc6-dev libseccomp-dev >>wanted
dpkg-query --admindir=dpkg-restic --show --showformat="$format" >>wanted
tr = _ <"$restic/built-using" >>wanted
for name in $(sed 's/_[0-9]*:/_/' wanted | sort --unique); do
	test -s sources/debian/*/"$name.dsc" || echo "source $name"
done
for dir in sources/debian/*; do
	(cd "$dir" && awk 'NF == 3 && length($1) == 64 { print $1 "  " $3 }' ./*.dsc | sha256sum --check --quiet)
done
`

func (r releaseRehearsal) checkNoticesAndSources(t *testing.T) {
	r.page.mustRun(t, sameNotices)
	if missing := r.page.mustRun(t, missingSources); missing != "" {
		t.Errorf("the release lacks:\n%s", missing)
	}
}

// badReleases publishes the last release without its signature, and with one more byte. The checksums
// of both are right.
const badReleases = `
name=kelp-$ARCHS
mkdir "$PAGE"/{unsigned,altered}
cp dist/$name.{zst,sha256} "$PAGE/unsigned"
cp dist/$name.{zst,sig} "$PAGE/altered"
echo | zstd >>"$PAGE/altered/$name.zst"
echo | cat bin/kelp - | sha256sum | cut -d' ' -f1 >"$PAGE/altered/$name.sha256"
`

func (r releaseRehearsal) checkRefusals(t *testing.T) {
	r.page.mustRun(t, badReleases)
	pid := r.host.PID(t)
	for name, want := range map[string]string{"unsigned": publishedProgram + ".sig", "altered": "it was altered"} {
		result, _ := r.host.Upgrade(t, "--cluster", r.page.address(name))
		if result.Code != 1 || !strings.Contains(result.Stderr, want) {
			t.Errorf("upgrade to the %s release: %+v, want an error with %q", name, result, want)
		}
		r.host.CheckInstallFails(t, r.installLine("INSTALL_KELP_URL="+r.page.address(name)), want)
	}
	if now := r.host.PID(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

func (r releaseRehearsal) checkUpgrade(t *testing.T) {
	r.host.MustShell(t, "kelp upgrade --cluster "+r.page.latest())
	r.checkRunning(t, r.second)
	want := r.page.mustRun(t, "cat packaging/release-keys.pem")
	if got := r.host.MustShell(t, "kelp version --public-keys"); got != want {
		t.Errorf("the second release trusts\n%s\nwant only the new key\n%s", got, want)
	}
	r.host.MustShell(t, "kelp kubectl create configmap kept; kelp upgrade --rollback")
	r.checkRunning(t, r.first)

	r.host.MustShell(t, "curl -sfL "+r.page.address(r.first)+"/install.sh | INSTALL_KELP_CHANNEL=stable sh -")
	r.checkRunning(t, r.second)
	r.host.MustShell(t, "kelp kubectl get configmap kept")
}

func (r releaseRehearsal) checkPackage(t *testing.T) {
	r.host.MustShell(t, "kelp-uninstall.sh")
	install := func(tag string) {
		t.Helper()
		r.host.RunBlock(t, "secure.md", "verify-package", scenario.Placeholders{"https://kelp.example", r.page.address(tag), "kelp-amd64", publishedProgram})
		r.host.MustShell(t, "dpkg --install /root/"+publishedProgram+".deb; systemctl start kelp")
		r.checkRunning(t, tag)
	}
	install(r.first)
	r.host.MustShell(t, "kelp kubectl create configmap kept")
	install(r.second)
	install(r.first)
	r.host.MustShell(t, "kelp kubectl get configmap kept")
}
