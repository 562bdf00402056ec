package network

import (
	"strings"
	"testing"
)

func TestPortmapIsFoundForPodsOfEachFormat(t *testing.T) {
	t.Parallel()
	const portmap = `{"type": "portmap", "backend": "nftables"}`
	for format, plugins := range map[int]string{4: `{"type": "kelp-ptp"}, ` + portmap, 5: `{"type": "kelp-ptp", "optional": [` + portmap + `]}`} {
		a := attachment{Config: []byte(`{"name": "kelp", "cniVersion": "1.0.0", "plugins": [` + plugins + `]}`), Result: []byte("{}")}
		input, err := a.portmapInput()
		if err != nil || !strings.Contains(string(input), `"backend":"nftables"`) || strings.Contains(string(input), "kelp-ptp") {
			t.Errorf("format %d: the input is %s: %v", format, input, err)
		}
	}
}
