//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// withoutBuild makes the targets do nothing that this test is part of.
const withoutBuild = `make() { command make --old-file=build --old-file=test "$@"; }` + "\n"

// stopByHint stops kelp as make run advises, and waits for its end.
const stopByHint = `pid=$(cat .build/kelp.pid); kill $pid; tail --pid=$pid -f /dev/null`

// The commands of the README work in a checkout, one after the other and without a second attempt.
func TestReadme(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const checkout = "/root/kelp"
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: "readme", Bind: map[string]string{checkout + "/bin/kelp": scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	s := &scenario.Server{Host: h}
	s.StopAfter(t)
	if want, err := os.ReadFile(os.Getenv("KELP_TEST_ROOT") + "/etc/debian_version"); err != nil || s.MustShell(t, "cat /etc/debian_version")+"\n" != string(want) {
		t.Errorf("the host does not run Debian %s: %v", want, err)
	}
	for _, name := range []string{"Makefile", "scripts/run", "scripts/demo", "examples/site.yaml"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		s.MustWriteFile(t, checkout+"/"+name, string(text))
	}
	paste := func(commands string) string {
		t.Helper()
		return s.MustShell(t, "cd "+checkout+"\ntrap '[ $? = 0 ] || tail -n 50 .build/kelp.log >&2' EXIT\n"+withoutBuild+commands)
	}
	paste("chmod +x scripts/*")

	const page = "<h1>Hello from kelp</h1>"
	out := paste(scenario.Block(t, "../README.md", "run"))
	url := regexp.MustCompile(`browser: +(\S+)`).FindStringSubmatch(out)
	if !strings.Contains(out, page) || url == nil {
		t.Fatalf("the commands did not print the page of the site and its address:\n%s", out)
	}
	if out := paste("curl --silent " + url[1]); out != page {
		t.Errorf("a browser gets %q at %s", out, url[1])
	}
	if out := paste(scenario.Block(t, "../README.md", "tour")); !strings.Contains(out, "server-ca") {
		t.Errorf("the commands printed no list of certificates:\n%s", out)
	}
	if out := paste(scenario.Block(t, "../README.md", "run")); !strings.Contains(out, "kelp is running") || !strings.Contains(out, page) {
		t.Errorf("the commands do not work a second time:\n%s", out)
	}

	paste(stopByHint)
	if out := paste("! scripts/demo 2>&1"); !strings.Contains(out, "run make run first") {
		t.Errorf("the demo does not say that kelp is stopped:\n%s", out)
	}
	if out := paste("scripts/run & scripts/run; wait $!"); strings.Count(out, "starting kelp") != 1 {
		t.Errorf("two runs at the same time must start kelp once:\n%s", out)
	}
	paste(stopByHint)
}
