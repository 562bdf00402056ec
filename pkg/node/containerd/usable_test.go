package containerd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

// Scripts that take the place of a runtime. The scenario TestNewInstallationUsesCrun has the real programs.
const (
	works     = `[ "$1" = --version ] || { grep -q '"errnoRet":33' "$5/config.json" && echo numerical argument out of domain; }`
	fails     = "echo unknown version specified >&2; exit 1"
	noSeccomp = "exit 0"
)

// runtimeHost is a machine with runc, and optionally crun. The tests that use it are not parallel: a child of
// another test could keep a new script open for writing.
type runtimeHost struct {
	t    *testing.T
	cfg  config.Config
	crun string // its path
	runc string
}

func newRuntimeHost(t *testing.T) *runtimeHost {
	dir := t.TempDir()
	h := &runtimeHost{t: t, cfg: config.Default(), crun: filepath.Join(dir, "crun"), runc: filepath.Join(dir, "bin", "runc")}
	h.cfg.DataDir = dir
	h.cfg.Containerd.ConfigDir = dir
	h.install(h.runc, works)
	h.write(filepath.Join(dir, "agent", "other"), "")
	return h
}

func (h *runtimeHost) write(path, text string) {
	h.t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		h.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		h.t.Fatal(err)
	}
}

func (h *runtimeHost) install(path, script string) { h.write(path, "#!/bin/sh\n"+script+"\n") }

// start does what a start of containerd does about runtimes.
func (h *runtimeHost) start() (*srvconfig.Config, *runtimeWatch) {
	h.t.Helper()
	var in Inputs
	if atomicfile.Exists(h.crun) {
		in.Runtimes = []Runtime{{Handler: crun, Type: runcShim, Binary: h.crun}}
	}
	dropIns, err := readDropIns(h.cfg.Containerd.ConfigDir)
	if err != nil {
		h.t.Fatal(err)
	}
	conf, watch, err := NewDryRun(h.cfg, in).prepareRuntimes(h.t.Context(), runtimeTrial{runc: h.runc, dir: h.cfg.DataDir, state: h.cfg.DataDir}, dropIns)
	if err != nil {
		h.t.Fatal(err)
	}
	return conf, watch
}

func (h *runtimeHost) checkStartsWith(want string) {
	h.t.Helper()
	if conf, _ := h.start(); defaultHandler(conf) != want {
		h.t.Errorf("the default runtime is %s, want %s", defaultHandler(conf), want)
	}
}

func TestRuntimeIsAvailableOnlyIfItStartsContainer(t *testing.T) {
	for name, c := range map[string]struct {
		runc, crun, standard string
		available            bool
		problem              string
	}{
		"works":                {runc: works, crun: works, standard: crun, available: true, problem: "<nil>"},
		"fails":                {runc: works, crun: fails, problem: "<nil>"},
		"ignores the filter":   {runc: works, crun: noSeccomp, problem: "<nil>"},
		"fails as the default": {runc: works, crun: fails, standard: crun, available: true, problem: "cannot start a container: unknown version specified"},
		"fails like runc":      {runc: fails, crun: fails, available: true, problem: "<nil>"},
	} {
		h := newRuntimeHost(t)
		h.install(h.runc, c.runc)
		h.install(h.crun, c.crun)
		h.cfg.Containerd.DefaultRuntime = c.standard
		conf, watch := h.start()
		if available := binaryOf(conf, crun) != ""; available != c.available {
			t.Errorf("%s: available is %v", name, available)
		}
		if got := fmt.Sprint(watch.check(t.Context())); !strings.Contains(got, c.problem) {
			t.Errorf("%s: got %s, want %s", name, got, c.problem)
		}
	}
}

func TestOnlyFirstStartChoosesCrun(t *testing.T) {
	for name, c := range map[string]struct {
		runc, crun string
		hasRun     bool
		want       string
	}{
		"new node":            {runc: works, crun: works, want: crun},
		"existing node":       {runc: works, crun: works, hasRun: true, want: runc},
		"installed later":     {runc: works, want: runc},
		"too old":             {runc: works, crun: fails, want: runc},
		"without seccomp":     {runc: works, crun: noSeccomp, want: runc},
		"trial tells nothing": {runc: fails, crun: fails, want: runc},
	} {
		t.Run(name, func(t *testing.T) {
			h := newRuntimeHost(t)
			h.install(h.runc, c.runc)
			if c.crun != "" {
				h.install(h.crun, c.crun)
			}
			if c.hasRun {
				h.write(filepath.Join(h.cfg.Paths().ContainerdRoot, "io.containerd.metadata.v1.bolt", "meta.db"), "")
			}
			h.checkStartsWith(c.want)
			h.install(h.crun, works)
			h.checkStartsWith(c.want)
			h.install(h.crun, fails)
			h.install(h.runc, works)
			h.checkStartsWith(runc)
			h.install(h.crun, works)
			h.checkStartsWith(c.want)
		})
	}
}

func TestNodeStartsWithRuncIfItsChoiceIsNotAvailable(t *testing.T) {
	t.Run("cannot be written", func(t *testing.T) {
		h := newRuntimeHost(t)
		h.install(h.crun, works)
		dir := filepath.Dir(h.cfg.Paths().RuntimeChoice)
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		h.write(dir, "a file in place of the directory")
		h.checkStartsWith(runc)
	})
	t.Run("is damaged", func(t *testing.T) {
		h := newRuntimeHost(t)
		h.install(h.crun, works)
		h.write(h.cfg.Paths().RuntimeChoice, `{"default": "cr`)
		h.checkStartsWith(runc)
		if err := (runtimeTrial{}).choose(t.Context(), h.cfg.Paths(), nil); err == nil {
			t.Error("the damage is not reported")
		}
	})
}

func TestStartRemovesBundleOfKilledTrial(t *testing.T) {
	h := newRuntimeHost(t)
	bundle := filepath.Join(h.cfg.DataDir, trialPrefix+"killed")
	h.write(filepath.Join(bundle, "config.json"), "{}")
	h.start()
	if atomicfile.Exists(bundle) || !atomicfile.Exists(h.runc) {
		t.Errorf("the bundle exists: %v; the file beside it exists: %v", atomicfile.Exists(bundle), atomicfile.Exists(h.runc))
	}
}

func TestInconclusiveTrialIsRepeated(t *testing.T) {
	h := newRuntimeHost(t)
	h.install(h.crun, works)
	_, watch := h.start()
	h.install(h.crun, fails)
	h.install(h.runc, fails)
	if err := watch.check(t.Context()); err != nil || watch.crunFails.Load() {
		t.Errorf("while runc fails, too, the problem is %v, and crunFails is %v", err, watch.crunFails.Load())
	}
	h.install(h.runc, works)
	if err := watch.check(t.Context()); err != nil || !watch.crunFails.Load() {
		t.Errorf("when runc works again, the problem is %v, and crunFails is %v", err, watch.crunFails.Load())
	}
}

func TestUserDecidesAboutDefaultRuntime(t *testing.T) {
	const table = "version = 3\n[plugins.'io.containerd.cri.v1.runtime'.containerd]\n"
	for name, c := range map[string]struct {
		setting, dropIn, want string
		fallsBack             bool
	}{
		"setting runc":     {setting: runc, want: runc, fallsBack: true},
		"setting crun":     {setting: crun, want: crun},
		"drop-in runc":     {dropIn: table + "default_runtime_name = 'runc'", want: runc, fallsBack: true},
		"drop-in crun":     {dropIn: table + "default_runtime_name = 'crun'", want: crun},
		"options for runc": {dropIn: table + "runtimes.runc.options.SystemdCgroup = true", want: runc, fallsBack: true},
		"other drop-in":    {dropIn: table + "ignore_rdt_not_enabled_errors = true", want: crun, fallsBack: true},
	} {
		h := newRuntimeHost(t)
		h.install(h.crun, works)
		h.checkStartsWith(crun)
		h.cfg.Containerd.DefaultRuntime = c.setting
		if c.dropIn != "" {
			h.write(filepath.Join(h.cfg.Containerd.ConfigDir, "own.toml"), c.dropIn)
		}
		if conf, watch := h.start(); defaultHandler(conf) != c.want || watch.fallsBack() != c.fallsBack {
			t.Errorf("%s: the default is %s, and fallsBack is %v", name, defaultHandler(conf), watch.fallsBack())
		}
	}
}

func TestNodeStartsAfterItsExplicitRuntimeWasRemoved(t *testing.T) {
	h := newRuntimeHost(t)
	h.cfg.Containerd.DefaultRuntime = crun
	if err := NewDryRun(h.cfg, Inputs{}).Check(); err == nil {
		t.Error("a runtime that was never installed is accepted")
	}
	h.install(h.crun, works)
	h.start()
	if err := os.Remove(h.crun); err != nil {
		t.Fatal(err)
	}
	conf, watch := h.start()
	problem := fmt.Sprint(watch.check(t.Context()))
	if defaultHandler(conf) != crun || watch.fallsBack() || !strings.Contains(problem, "no pod can start with the default runtime crun") {
		t.Errorf("the default is %s, fallsBack is %v, and the problem is %s", defaultHandler(conf), watch.fallsBack(), problem)
	}
}

func TestBrokenCrunNamesItsPods(t *testing.T) {
	h := newRuntimeHost(t)
	h.install(h.crun, works)
	_, watch := h.start()
	check := func(problem string, unusable bool) {
		t.Helper()
		if got := fmt.Sprint(watch.check(t.Context())); !strings.HasSuffix(got, problem) {
			t.Errorf("got %s, want %s", got, problem)
		}
		var fallback shimclient.Fallback
		if _, err := atomicfile.ReadJSON(shimclient.FallbackFile(h.cfg.DataDir), &fallback); err != nil || fallback.Unusable != unusable {
			t.Errorf("the shims get %+v, %v", fallback, err)
		}
	}
	addContainer := func(pod, kind, program string) {
		const spec = `{"annotations": {"io.kubernetes.cri.sandbox-namespace": "shop", "io.kubernetes.cri.sandbox-name": %q,
			"io.kubernetes.cri.container-type": %q}}`
		h.write(filepath.Join(Bundles(h.cfg.DataDir), pod+kind, "config.json"), fmt.Sprintf(spec, pod, kind))
		h.write(filepath.Join(Bundles(h.cfg.DataDir), pod+kind, "runtime"), program)
	}
	check("<nil>", false)
	h.install(h.crun, fails)
	addContainer("restarted", "sandbox", h.crun)
	addContainer("restarted", "container", h.runc)
	check("<nil>", true)
	addContainer("db", "container", h.crun)
	check("kubectl exec: shop/db", true)
	h.install(h.crun, works)
	check("<nil>", false)
	if err := os.Remove(h.crun); err != nil {
		t.Fatal(err)
	}
	check("kubectl exec: shop/db", true)
	h.cfg.Containerd.DefaultRuntime = runc
	conf, watch := h.start()
	check("kubectl exec: shop/db", true)
	if binaryOf(conf, crun) != h.runc {
		t.Errorf("the handler of running containers has the program %q", binaryOf(conf, crun))
	}
}
