package packaging

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// skippedServices evaluates the rule as needrestart does, and prints the arguments that it does not restart.
const skippedServices = `
my %nrconf = (override_rc => {qr(^docker) => 0});
eval do { local (@ARGV, $/) = "needrestart.conf"; <> };
die $@ if $@;
for my $service (@ARGV) {
	print "$service " if grep { $service =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}};
}`

func TestNeedrestartSkipsOnlyServicesOfKelp(t *testing.T) {
	t.Parallel()
	need.Programs(t, "perl")
	const want = "kelp.service kelp-agent.service kelp docker.service "
	args := append([]string{"-e", skippedServices}, strings.Fields(want+"kelp-shop.service ssh.service")...)
	if out, err := exec.CommandContext(t.Context(), "perl", args...).CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("needrestart skips %q, %v; want %q", out, err, want)
	}
}

func TestInstallAddsRuleOnlyIfNeedrestartLacksIt(t *testing.T) {
	t.Parallel()
	const (
		start       = `cd "$work"; mkdir files; needrestart_rule=conf.d/kelp.conf staged=''; `
		needrestart = "mkdir conf.d; "
		packaged    = "echo rule >files/needrestart.conf; "
	)
	for machine, want := range map[string]string{
		needrestart + packaged:                           " conf.d/kelp.conf",
		needrestart + packaged + ": >conf.d/kelp.conf; ": "",
		needrestart: "",
		packaged:    "",
	} {
		if got, err := runInstall(t, start+machine+`stage_needrestart; printf %s "$staged"`); err != nil || got != want {
			t.Errorf("after %q, install.sh writes %q, %v; want %q", machine, got, err, want)
		}
	}
}

func TestUninstallRemovesRuleForNeedrestart(t *testing.T) {
	m := newMachine(t, "conf.d/kelp.conf", "conf.d/other.conf")
	m.run("kelp-uninstall.sh", "bin=$PWD needrestart_rule=$PWD/conf.d/kelp.conf; remove_program")
	m.wantFiles("conf.d/other.conf")
}

func TestAllInstallationsAgreeOnPathOfRuleForNeedrestart(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"../install.sh", "kelp-uninstall.sh", "package/nfpm.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(text), "/etc/needrestart/conf.d/kelp.conf\n") {
			t.Errorf("%s does not name the rule: %v", file, err)
		}
	}
}
