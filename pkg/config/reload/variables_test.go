package reload

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVariablesWithoutEffectAreReportedWithoutTheirValues(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	file := filepath.Join(root, "etc/kelp/kelp.env")
	text := "# export NO_PROXY=a\nHTTP_PROXY=http://proxy\nexport HTTPS_PROXY=http://me:canary@proxy\n"
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := unusedVariables(root, []string{"HTTP_PROXY=http://proxy"}); err != nil {
		t.Errorf("without systemd: %v", err)
	}
	if err := os.MkdirAll(filepath.Join(root, "run/systemd/system"), 0o755); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(unusedVariables(root, []string{"CONTAINERD_HTTPS_PROXY=http://me:#canary@proxy"}))
	for _, want := range []string{"CONTAINERD_HTTPS_PROXY is not a URL", "line 3 of /etc/kelp/kelp.env starts with export"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, unwanted := range []string{"canary", "HTTP_PROXY", "NO_PROXY"} {
		if strings.Contains(got, unwanted) {
			t.Errorf("%q contains %s", got, unwanted)
		}
	}
}
