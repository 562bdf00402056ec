package traefik

import "encoding/json"

// Names returns the names in tls.domains. t can be nil.
func (t *TLS) Names() (names []string) {
	if t == nil {
		return nil
	}
	var domains []struct {
		Main string   `json:"main"`
		SANs []string `json:"sans"`
	}
	_ = json.Unmarshal(t.Domains, &domains) // without them, each host gets its own certificate
	for _, d := range domains {
		names = append(append(names, d.Main), d.SANs...)
	}
	return names
}
