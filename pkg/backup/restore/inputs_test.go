package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// fakeInputs rejects each argument and each drop-in of the kubelet that contains "bad", and the argument
// needs=NAME without an argument NAME.
type fakeInputs struct {
	own      []inputs.Mistake
	fallback error
}

func (f fakeInputs) CheckOwn() []inputs.Mistake { return f.own }

func (f fakeInputs) CheckFallback() error { return f.fallback }

func (fakeInputs) Check(cfg config.Config) []inputs.Mistake {
	reject := func(err error) []inputs.Mistake {
		return []inputs.Mistake{{Input: names.APIServer, Code: health.StartInputInvalid, Err: err}}
	}
	for _, argument := range cfg.Args.APIServer {
		name, value, _ := strings.Cut(argument, "=")
		content, _ := os.ReadFile(value)
		hasNeeded := slices.ContainsFunc(cfg.Args.APIServer, func(a string) bool { return strings.HasPrefix(a, value+"=") })
		switch {
		case value == "bad", string(content) == "bad":
			return reject(&arguments.Problem{Component: "kube-apiserver", Argument: argument, Err: errors.New("is wrong")})
		case name == "needs" && !hasNeeded:
			return reject(errors.New("something is missing"))
		}
	}
	dropIns, _ := filepath.Glob(cfg.Kubelet.ConfigDir + "/*bad*.conf")
	if len(dropIns) > 0 {
		return reject(errors.New("a drop-in is wrong"))
	}
	return nil
}

// newMachineWith returns a new machine on which a restore has installed files below a directory, and planned arguments.
func newMachineWith(t *testing.T, dir string, files map[string]string, args ...string) *setup {
	t.Helper()
	m := &setup{cfg: machine(t), opts: Options{Inputs: fakeInputs{}}, model: "one"}
	m.cfg.Args.APIServer, m.cfg.Kubelet.ConfigDir, m.report.Settings = args, dir+"/kubelet", []string{"args.apiserver"}
	for name, content := range files {
		from := filepath.Join(m.hostFiles(), dir, name)
		writeFiles(t, map[string]string{from: content})
		if _, err := m.place(from, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func TestNewMachineLeavesOutOnlyInvalidArguments(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"a=1 b=2":             "a=1 b=2",
		"a=1 b=bad c=3 d=bad": "a=1 c=3",
		"a=1 needs=b b=bad":   "a=1",
		"needs=b b=1 c=bad":   "needs=b b=1",
		"a=1 b=2 needs=x c=3": "a=1 b=2 c=3",
		"oidc-issuer-url=x a=1 --oidc_required_claim=bad": "a=1",
		"authorization-mode=Webhook a=bad":                "authorization-mode=Webhook",
		"a=bad":                                           "",
	} {
		m := newMachineWith(t, t.TempDir(), nil, strings.Fields(args)...)
		if err := m.checkRestoredInputs(); err != nil || strings.Join(m.cfg.Args.APIServer, " ") != want {
			t.Errorf("%s: keeps %q, want %q: %v", args, m.cfg.Args.APIServer, want, err)
		}
		for _, argument := range strings.Fields(args) {
			if named := strings.Contains(m.report.String(), argument); named == slices.Contains(m.cfg.Args.APIServer, argument) {
				t.Errorf("%s: the report is wrong about %s:\n%s", args, argument, m.report)
			}
		}
		if writes := len(m.report.Settings) > 0; writes != (want != "") {
			t.Errorf("%s: writes the settings %q", args, m.report.Settings)
		}
	}
}

func TestNewMachineLeavesOutOnlyInvalidDropIns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := newMachineWith(t, dir, map[string]string{"kubelet/a.conf": "a", "kubelet/bad.conf": "b", "kubelet/c.conf": "c"}, "a=1")
	if err := m.checkRestoredInputs(); err != nil || filesBelow(t, dir) != "kubelet/a.conf kubelet/c.conf" || len(m.cfg.Args.APIServer) != 1 {
		t.Errorf("keeps %q and %q: %v", filesBelow(t, dir), m.cfg.Args.APIServer, err)
	}
	if !strings.Contains(m.report.String(), "bad.conf (invalid: a drop-in is wrong)") {
		t.Errorf("the report is:\n%s", m.report)
	}
}

func TestInvalidArgumentThatProtectsTheClusterStopsTheRestore(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"encryption-provider-config", "authorization-config", "admission-control-config-file"} {
		dir := t.TempDir()
		m := newMachineWith(t, dir, map[string]string{"broken.yaml": "bad", "other.yaml": ""}, "a=1", fmt.Sprintf("%s=%s/broken.yaml", name, dir))
		err := m.checkRestoredInputs()
		if err == nil || !strings.Contains(err.Error(), "broken.yaml") || !strings.Contains(hint.Of(err), "set args.apiserver") {
			t.Errorf("%s: got %v with the hint %q", name, err, hint.Of(err))
		}
		if err := m.undo(); err != nil || filesBelow(t, dir) != "broken.yaml" {
			t.Errorf("%s: the user can correct %q: %v", name, filesBelow(t, dir), err)
		}
	}
}

func TestOwnInvalidInputNeedsTheFallback(t *testing.T) {
	t.Parallel()
	_, s := savedCluster(t, t.TempDir())
	invalid := []inputs.Mistake{{Code: health.StartInputInvalid, Err: errors.New("audit.yaml is wrong")}}
	for name, c := range map[string]struct {
		inputs        fakeInputs
		otherCluster  bool
		last          string
		keeps, starts bool
	}{
		"valid inputs":                   {keeps: true, starts: true},
		"the fallback works":             {inputs: fakeInputs{own: invalid}, keeps: true, starts: true},
		"the fallback does not help":     {inputs: fakeInputs{own: invalid, fallback: invalid[0].Err}, keeps: true},
		"another cluster":                {otherCluster: true, starts: true},
		"another cluster, invalid input": {inputs: fakeInputs{own: invalid}, otherCluster: true},
		"the datastore was external":     {inputs: fakeInputs{own: invalid}, last: "datastore: {endpoint: 'https://192.0.2.7:2379'}"},
	} {
		m := &setup{cfg: newServer(t), snapshot: s, opts: Options{Inputs: c.inputs}}
		if c.otherCluster {
			m.cfg = machine(t)
		}
		p := m.cfg.Paths()
		writeFiles(t, map[string]string{p.SQLiteFile: "", p.LastConfig: c.last, p.VersionFile: "{}"})
		err := m.plan(Record{})
		if m.report.keepsInputs != c.keeps || (err == nil) != c.starts {
			t.Errorf("%s: keeps the record: %v; error: %v", name, m.report.keepsInputs, err)
		}
		if named := strings.Contains(fmt.Sprint(err, m.report), "audit.yaml"); named != (c.inputs.own != nil) {
			t.Errorf("%s: it says: %v\n%s", name, err, m.report)
		}
	}
}
