package dns01

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestHookGetsOnlyItsCredentialsAndRevealsNone(t *testing.T) {
	t.Setenv("KELP_TOKEN", "of the cluster")
	settings := config.ACMEDNS{Provider: config.DNSHook}
	_, err := NewProvider(settings, nil)
	checkError(t, err, "is not set")
	settings.Hook = filepath.Join(t.TempDir(), "hook")
	_, err = NewProvider(settings, nil)
	checkError(t, err, "must be an executable file")

	const script = "#!/bin/sh\necho \"$* [$DNS_API_TOKEN] [$KELP_TOKEN]\" >&2\n[ \"$1 $DNS_API_TOKEN\" = 'present sesame' ]"
	checkError(t, os.WriteFile(settings.Hook, []byte(script), 0o700), "")
	p, err := NewProvider(settings, map[string][]byte{"api-token": []byte("sesame\n")})
	checkError(t, err, "")
	checkError(t, p.Add(t.Context(), challenge), "")
	checkError(t, p.Remove(t.Context(), challenge), "exit status 1: cleanup _acme-challenge.app.example.com. ours [***] []")
}
