package podlink

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/containernetworking/cni/pkg/skel"
	"github.com/containernetworking/plugins/plugins/ipam/host-local/backend/disk"
)

// stripped reports whether this is the configuration of kelp's own network, but only with the fields
// that the specification of CNI defines. Multus 4.3 passes that for DEL.
func (c config) stripped() bool {
	return c.Name == filepath.Base(ownReservations) && c.IPAM.Type == "host-local" && c.MTU == 0 && c.History == ""
}

// optionalOfStripped replaces the missing list. The backend of portmap is unknown. For DEL, iptables
// runs last, because it fails on a node without that program.
var optionalOfStripped = []json.RawMessage{
	[]byte(`{"type": "portmap", "capabilities": {"portMappings": true}, "backend": "iptables"}`),
	[]byte(`{"type": "portmap", "capabilities": {"portMappings": true}, "backend": "nftables"}`),
	[]byte(`{"type": "bandwidth", "capabilities": {"bandwidth": true}}`),
}

// releaseOwn frees the addresses of a pod in kelp's own network, and needs no configuration.
func releaseOwn(args *skel.CmdArgs) error {
	store, err := disk.New(filepath.Base(ownReservations), filepath.Dir(ownReservations))
	if err != nil {
		return fmt.Errorf("open reserved addresses: %w", err)
	}
	defer store.Close()
	return releaseAll(args, store)
}
