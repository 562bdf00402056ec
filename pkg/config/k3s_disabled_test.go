package config

import (
	"testing"
)

func TestDisablingDefinitionsOfK3sKeepsGatewayAPI(t *testing.T) {
	t.Parallel()
	cfg, origins, err := Load(LoadOptions{NoFile: true, Flags: map[string][]string{"disable": {"gateway-api-crd"}}})
	if err != nil || len(cfg.Components.Disable) > 0 || len(origins.Notices()) != 1 {
		t.Errorf("disabled %q with the notices %q: %v", cfg.Components.Disable, origins.Notices(), err)
	}
}
