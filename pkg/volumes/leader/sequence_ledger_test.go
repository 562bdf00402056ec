package leader

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// A volume has a file for each acknowledged record, and the ballast, whose name tells installations apart.
const (
	recordPrefix  = "record-"
	ballastPrefix = "ballast-"
)

// ledger is what the test knows without asking kelp. Its clock counts steps.
type ledger struct {
	now      int
	owners   map[string]string // the claim of each record
	lastNode map[string]string // of each claim
	damaged  map[string]bool   // by repository
	// lastUsed is when pods could last write to a directory.
	lastUsed map[inode]int
	backups  map[string]foundCopy // by their restic ID
	// lastHad is when a subvolume in use last had some files, by contentOf. That dates its standby copies.
	lastHad map[string]int
	// lastSeen is the directory of each claim when its pods last ran.
	lastSeen map[string]foundCopy
	// undone has the records of each claim that its standby had when its disk went back in time.
	undone map[string]sets.Set[string]
	// forgotten has the files of each claim before the last restore of the cluster, until the owner acts.
	forgotten map[string]sets.Set[string]
	// givenUp has the nodes that are evicted, declared lost or fenced, until the step after their return.
	givenUp map[string]bool
	// letGo has the files of the data that a person has replaced or declined.
	letGo sets.Set[string]
	// lacksStamps is set if a node has run format 6, or has lost its histories.
	lacksStamps, clockWasWrong bool
}

type inode struct {
	node       string
	number     uint64
	subvolume  string // all subvolumes have the same number
	isOnSecond bool
}

func newLedger() ledger {
	return ledger{
		owners: map[string]string{}, lastNode: map[string]string{}, damaged: map[string]bool{}, lastUsed: map[inode]int{}, backups: map[string]foundCopy{},
		lastHad: map[string]int{}, lastSeen: map[string]foundCopy{}, undone: map[string]sets.Set[string]{}, givenUp: map[string]bool{},
	}
}

func contentOf(subvolume string, files sets.Set[string]) string {
	return fmt.Sprint(subvolume, sets.List(files))
}

// foundCopy is a directory on a disk, or an intact backup.
type foundCopy struct {
	// name is how a message names it: the ID of an entry, the name of a set, or a path.
	name  string
	claim string
	files sets.Set[string]
	time  int

	inode
	reason  volumedir.Reason // of an entry of the trash
	inUse   bool
	bound   bool // the PersistentVolume of its claim leads to it
	warns   bool // kelp reports it as diverged
	wasDown bool // its node was down when the test read it
	// names is the node that it tells kelp about: the source of a backup, or the target of a move.
	names      string
	repository string
	volume     string // of a backup
	isStamped  bool
	directory  string // the name that an entry of the trash had
	copyOf     string // the subvolume of which it is a standby copy
}

func (c foundCopy) isExpendable() bool {
	return c.reason != "" && c.reason != volumedir.NodeLost && c.reason != liveStandby && c.reason != unreadableEntry
}

func (c foundCopy) String() string {
	return fmt.Sprintf("%s (%s %s%s, step %d) with %v", c.name, c.reason, c.node, c.repository, c.time/2, sets.List(c.files))
}

// mounted returns the directory of each claim whose pods run.
func (s *site) mounted() map[string]string {
	all, err := s.Volumes(s.t.Context())
	must(s.t, err)
	dirs := map[string]string{}
	for _, v := range all {
		found, err := s.inspect(v)
		must(s.t, err)
		if s.isUp(v.Node()) && found.Err() == nil {
			dirs[v.Name()] = v.Path()
		}
	}
	return dirs
}

func (s *site) readCopy(node, dir string) foundCopy {
	c := foundCopy{name: dir, files: sets.New[string](), wasDown: !s.isUp(node) || s.isOnShelf(dir)}
	files, err := os.ReadDir(dir)
	must(s.t, err)
	for _, f := range files {
		c.files.Insert(f.Name())
	}
	info, err := os.Stat(dir)
	must(s.t, err)
	subvolume, _ := btrfs.Inspect(dir) // most are none
	c.inode = inode{node, info.Sys().(*syscall.Stat_t).Ino, subvolume.UUID, nodepaths.Of(dir) != ""}
	c.time = s.lastUsed[c.inode]
	return c
}

// findCopies reads the disks of all machines that still exist, and adds the intact backups.
func (s *site) findCopies() (all []foundCopy) {
	s.copying.Lock()
	defer s.copying.Unlock()
	mounted := s.mounted()
	bound, err := s.Volumes(s.t.Context())
	must(s.t, err)
	for _, node := range s.nodes {
		if s.evicted[node] {
			continue
		}
		for _, dir := range s.globVolumes(node, "pvc-*_*_*") {
			c := s.readCopy(node, dir)
			c.claim = strings.Join(strings.Split(filepath.Base(dir), "_")[1:], "/")
			for _, v := range bound {
				if v.Path() == dir {
					c.claim = v.Name()
					c.bound = true
					c.inUse = mounted[c.claim] == dir
				}
			}
			all = append(all, c)
		}
		for _, dir := range s.globVolumes(node, ".trash/*/data") {
			var e volumedir.Entry
			if _, err := atomicfile.ReadJSON(filepath.Dir(dir)+"/entry.json", &e); err != nil {
				e = volumedir.Entry{ID: filepath.Base(filepath.Dir(dir)), Origin: volumedir.Origin{Reason: unreadableEntry}}
			}
			c := s.readCopy(node, dir)
			c.name = e.ID
			c.claim = e.Claim
			c.reason = e.Reason
			c.time = max(c.time, s.lastHad[contentOf(e.CopyOf, c.files)])
			c.names = e.MovedTo
			c.directory = e.Directory
			c.warns = e.Diverged
			c.copyOf = e.CopyOf
			all = append(all, c)
		}
		all = append(all, s.findStandbys(node)...)
		all = append(all, s.findStaged(node)...)
	}
	return append(all, s.findBackups()...)
}

// findBackups returns the intact backups. A new one has the files that its claim had before the step.
func (s *site) findBackups() (all []foundCopy) {
	records, err := s.Repositories.List(s.t.Context())
	must(s.t, err)
	for _, b := range repository.BackupsOf(records, func(r repository.Record) bool { return !s.damaged[r.Name] }) {
		if _, known := s.backups[b.ID]; !known {
			source := s.lastSeen[b.Repository.Claim]
			s.backups[b.ID] = foundCopy{name: b.Set, claim: b.Repository.Claim, files: source.files, time: s.now, repository: b.Repository.Name, names: source.node}
		}
		c := s.backups[b.ID]
		c.warns = b.Diverged
		c.volume = b.Repository.Volume
		c.isStamped = b.Stamp.IsRecorded()
		all = append(all, c)
	}
	return all
}

// findStaged reads the replaced directories and the entries of the trash that a node was handling when it
// died. They belong to no claim, and must be in a volume or in the trash once the node is back.
func (s *site) findStaged(node string) (all []foundCopy) {
	if s.isUp(node) {
		return nil
	}
	stagings, _ := filepath.Glob(s.machines[node].Paths.LocalStorage + "/.staging-*")
	for _, dir := range stagings {
		names := []string{"old/data"}
		if atomicfile.Exists(dir + "/entry.json") {
			names = append(names, "data", "ready")
		}
		for _, name := range names {
			if path := filepath.Join(dir, name); atomicfile.Exists(path) {
				all = append(all, s.readCopy(node, path))
			}
		}
	}
	return all
}
