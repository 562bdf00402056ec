package store

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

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
	Explicit  config.Explicit
}

// OwnerOf returns the server of a configuration.
func OwnerOf(cfg config.Config) Owner {
	return Owner{cfg.Paths(), cfg.Node.Name, cfg.Node.IPs, Dir(cfg.SnapshotDir()), cfg.Snapshots, cfg.S3, cfg.Explicit()}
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

// retention limits the scheduled snapshots of a server.
type retention struct {
	Keep     int           // the number of snapshots, 0 for no limit
	MaxAge   time.Duration // 0 for no limit; the newest minKept always stay
	calendar               // keeps more, regardless of these limits
	// DailyUpToMaxAge is the default number of days, which no person has chosen, and so must not overrule MaxAge.
	DailyUpToMaxAge int
}

// minKept is how many of the newest snapshots stay regardless of their age, in case the clock jumps
// ahead.
const minKept = 3

// surplus returns the scheduled snapshots of a server that exceed the retention. The list must start
// with the oldest one.
func (r retention) surplus(list []Entry, o origin, now time.Time) []Entry {
	return r.exceeding(scheduledOn(list, o), now)
}

// exceeding is like surplus for a list of only such snapshots. One that lacks volumes never displaces a
// complete one.
func (r retention) exceeding(list []Entry, now time.Time) (surplus []Entry) {
	kept, complete := r.keeps(list), 0
	daily := calendar{Daily: r.DailyUpToMaxAge}.keeps(list)
	for i, e := range slices.Backward(list) {
		newer := len(list) - 1 - i
		if e.isComplete() {
			newer, complete = complete, complete+1
		}
		tooMany := r.Keep > 0 && newer >= r.Keep && !daily[e.Name]
		tooOld := r.MaxAge > 0 && now.Sub(e.Created) > r.MaxAge && newer >= minKept
		exceeds := tooMany || tooOld
		if exceeds && !kept[e.Name] {
			surplus = append(surplus, e)
		}
	}
	slices.Reverse(surplus)
	return surplus
}

// scheduledOn returns the snapshots to which the retention of a server applies.
func scheduledOn(list []Entry, o origin) []Entry {
	all := make([]snapshotfile.Metadata, len(list))
	for i, e := range list {
		all[i] = e.Metadata
	}
	o = o.among(all)
	list = slices.DeleteFunc(slices.Clone(list), func(e Entry) bool { return e.Problem != "" || !o.scheduledHere(e.Metadata) })
	if len(list) == 0 {
		return nil
	}
	// A server keeps its CAs if it creates a new cluster in an emptied datastore.
	cluster := list[len(list)-1].Cluster
	return slices.DeleteFunc(list, func(e Entry) bool { return e.Cluster != cluster })
}

// Prune deletes the snapshots of this server that exceed its retention, and returns them.
func (d Dir) Prune(owner Owner, now time.Time) ([]Entry, error) {
	o, err := originOf(owner)
	if err != nil {
		return nil, err
	}
	r := retention{Keep: owner.Snapshots.Retain, MaxAge: time.Duration(owner.Snapshots.MaxAge), calendar: calendarOf(owner.Snapshots)}
	if !owner.Explicit.KeepDaily {
		r.DailyUpToMaxAge, r.Daily = r.Daily, 0
	}
	return d.prune(r, o, now)
}

func (d Dir) prune(r retention, o origin, now time.Time) ([]Entry, error) {
	list, err := d.List()
	if err != nil {
		return nil, err
	}
	surplus := r.surplus(list, o, now)
	for _, e := range surplus {
		if err := d.Delete(e.Name); err != nil {
			return nil, err
		}
	}
	return surplus, nil
}

// isComplete reports whether a snapshot can take the place of an older snapshot.
func (e Entry) isComplete() bool { return e.Problem == "" && !e.LacksVolumes() }
