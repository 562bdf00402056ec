package backup

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Owner is a server with the stores for its snapshots. Others may use the same stores.
type Owner struct {
	Paths     config.Paths
	Node      string
	IPs       []netip.Addr
	Dir       Dir
	Snapshots config.Snapshots
	S3        config.S3
}

// OwnerOf returns the server of a configuration.
func OwnerOf(cfg config.Config) Owner {
	return Owner{cfg.Paths(), cfg.Node.Name, cfg.Node.IPs, Dir(cfg.SnapshotDir()), cfg.Snapshots, cfg.S3}
}

// origin tells the snapshots of this cluster from those of others in the same folder. A restored copy has
// the CAs and the ID of the original, and maybe its node name. Only the restore generation differs.
type origin struct {
	node  string
	epoch fencing.Epoch
	// former has the IDs of the restore generations that this machine has run. Any other one may still
	// run elsewhere, even if it has saved no snapshot for a long time.
	former []string
	// hasCA reports whether the cluster has or had a CA.
	hasCA func(hash string) bool
}

// originOf returns the origin of this server's snapshots.
func originOf(owner Owner) (origin, error) {
	paths := owner.Paths
	epoch, err := fencing.Current(paths)
	if err != nil {
		return origin{}, err
	}
	h, err := readHistory(owner)
	if err != nil {
		return origin{}, err
	}
	known := map[string]bool{}
	return origin{node: owner.Node, epoch: epoch, former: h.Epochs, hasCA: func(hash string) bool {
		if _, asked := known[hash]; !asked {
			same, err := pki.IsClusterHash(paths, hash)
			known[hash] = same && err == nil
		}
		return known[hash]
	}}, nil
}

// current reports whether a snapshot is of the data that this cluster has now.
func (o origin) current(m snapshotfile.Metadata) bool {
	return m.Epoch.ID == o.epoch.ID && o.hasCA(m.CAHash)
}

// replaced reports whether a snapshot is of data that a restore or a reset has replaced on this machine.
func (o origin) replaced(m snapshotfile.Metadata) bool {
	return o.epoch.Supersedes(m.Epoch) && slices.Contains(o.former, m.Epoch.ID) && o.hasCA(m.CAHash)
}

// scheduledHere reports whether this server's retention applies to a snapshot.
func (o origin) scheduledHere(m snapshotfile.Metadata) bool {
	own := o.current(m) || o.replaced(m)
	return own && m.Node == o.node && m.Reason == Scheduled && !m.Pinned
}

// among returns the origin for a folder with these snapshots. A generation that has saved one since it
// was replaced here still runs on another machine.
func (o origin) among(all []snapshotfile.Metadata) origin {
	for _, m := range all {
		if o.replaced(m) && m.Created.After(o.epoch.At) {
			o.former = slices.DeleteFunc(slices.Clone(o.former), func(id string) bool { return id == m.Epoch.ID })
		}
	}
	return o
}

// history lists the restore generations with which a machine has started as a server.
type history struct {
	Machine string   `json:"machine"`
	Epochs  []string `json:"epochs"`
}

func historyFile(p config.Paths) string {
	return filepath.Join(filepath.Dir(p.Epoch), "epoch-history.json")
}

// readHistory returns an empty history if the data directory was copied from another machine.
func readHistory(owner Owner) (history, error) {
	id, _ := os.ReadFile("/etc/machine-id") // only systemd requires one
	machine := fmt.Sprint(strings.TrimSpace(string(id)), " ", owner.IPs, " ", owner.Paths.DataDir)
	var h history
	if _, err := atomicfile.ReadJSON(historyFile(owner.Paths), &h); err != nil {
		return history{}, err
	}
	if h.Machine != machine {
		return history{Machine: machine}, nil
	}
	return h, nil
}

// RecordEpoch records that this machine runs the restore generation of its data. Retention then applies
// to the snapshots of that generation also after the next restore or reset.
func RecordEpoch(owner Owner) error {
	epoch, err := fencing.Current(owner.Paths)
	if err != nil {
		return err
	}
	h, err := readHistory(owner)
	if err != nil || slices.Contains(h.Epochs, epoch.ID) {
		return err
	}
	h.Epochs = append(h.Epochs, epoch.ID)
	file := historyFile(owner.Paths)
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return atomicfile.WriteJSON(file, h)
}

// ForgetEpochs removes those records. A machine without data cannot show which cluster they are about.
func ForgetEpochs(p config.Paths) error { return atomicfile.Remove(historyFile(p)) }
