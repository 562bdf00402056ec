package servicelb

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/sockets"
)

const (
	// ServerPath is the path on API servers. The name of a node follows.
	ServerPath = "/v1-kelp/ports/"
	// NodePath is the path on the node.
	NodePath = "/ports/"
)

// Listeners returns the ports on which processes of this machine listen as a JSON list. The caller
// must check that the client is a server of the cluster.
func Listeners(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		http.Error(w, "method not allowed; use GET", http.StatusMethodNotAllowed)
		return
	}
	ports, err := listeners("/proc")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(ports) // the client may have disconnected
}

// listeners returns the ports on which processes listen, except for those on loopback addresses.
func listeners(proc string) ([]Port, error) {
	ports := []Port{}
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		open, err := sockets.Listening(proc, strings.ToLower(string(protocol)))
		if err != nil {
			return nil, err
		}
		for _, s := range open {
			p := Port{int32(s.Address.Port()), protocol}
			if !s.Address.Addr().IsLoopback() && !slices.Contains(ports, p) {
				ports = append(ports, p)
			}
		}
	}
	return ports, nil
}
