package preflight

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/node/network"
)

func TestOnlyRulesThatTheKernelRejectsAreReported(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "nft") {
		return
	}
	if err := network.CheckRules(t.Context()); err != nil {
		t.Error(err)
	}
	found := tryServiceRules(t.Context(), append(slices.Clone(serviceRules), moduleRule{"nft_absent", "jump absent"}))
	if len(found) != 1 || !strings.Contains(fixOf(found[0]), "CONFIG_NFT_ABSENT") {
		t.Errorf("got %+v", found)
	}
}

func TestRefusalEndsWithOneCommand(t *testing.T) {
	t.Parallel()
	// In a large directory, a library of containerd fails the pointer checks of the race detector.
	noOverlay := config.Config{DataDir: "/proc/fs/absent"}
	device := filepath.Join(t.TempDir(), "kmsg")
	r := Report{Findings: slices.Concat(
		checkKernelLog(os.DevNull, ""),
		checkKernelLog(device+"-unprivileged", "0 100000 65536"),
		checkKernelLog(device, "0 0 4294967295"),
		tryOverlay(noOverlay), tryOverlay(noOverlay),
	)}
	if got, want := hint.Of(r.refusal()), "mknod -m 644 "+device+" c 1 11 && "+useNativeSnapshotter; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	r.Findings = append(r.Findings, failure("version", "the data is newer", ""))
	if got := hint.Of(r.refusal()); got != "" {
		t.Errorf("got %q, which is not enough to start", got)
	}
}
