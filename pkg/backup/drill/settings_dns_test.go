package drill

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// An annotation orders certificates without an email address, and the copy has the credentials.
func TestDrillWritesNoDNSRecords(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Gateway.ACME.DNS.Provider = config.DNSCloudflare
	if provider := Restrict(cfg).Gateway.ACME.DNS.Provider; provider != "" {
		t.Errorf("a drill uses the provider %s", provider)
	}
}
