package fallback

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func TestWorkingInputsOfEveryReleaseServeAsFallback(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(format), func(t *testing.T) { checkOldWorkingInputs(t, format) })
	}
}

func checkOldWorkingInputs(t *testing.T, format int) {
	cfg := formatstest.Unpack(t, format, formatstest.Troubled)
	cfg.Kubelet.ConfigDir = t.TempDir()
	cfg.Containerd.ConfigDir = t.TempDir()
	paths := cfg.Paths()
	paths.RunDir = t.TempDir()
	paths.FallbackInputs = paths.RunDir + "/inputs"
	paths.Exits = paths.RunDir + "/exits"
	if err := os.WriteFile(cfg.Kubelet.ConfigDir+"/a.conf", []byte(invalid), 0o600); err != nil {
		t.Fatal(err)
	}

	k := New(Options{Config: cfg, Paths: paths, Source: reload.Source{Last: &cfg}, Checks: checksOf})
	chosen, _ := k.Choose(t.Context())
	if got := dropInOf(chosen); got != formatstest.KubeletDropIn || !slices.Contains(chosen.Args.Kubelet, formatstest.KubeletArgument) {
		t.Errorf("the kubelet gets the drop-in %q and the arguments %q, want the recorded inputs", got, chosen.Args.Kubelet)
	}
	for _, c := range inputs.Components() {
		working, found := k.stored.Working[c.Name]
		if _, err := c.Restore(working, cfg, t.TempDir()); err != nil || !found {
			t.Errorf("the working inputs of %s are %+v: %v", c.Name, working, err)
		}
	}
}
