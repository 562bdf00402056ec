package leader

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"k8s.io/apimachinery/pkg/util/sets"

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
	copied   map[string]int       // when each pair's standby copy was last current
}

type inode struct {
	node      string
	number    uint64
	subvolume string // all subvolumes have the same number
}

func newLedger() ledger {
	return ledger{owners: map[string]string{}, lastNode: map[string]string{}, damaged: map[string]bool{}, lastUsed: map[inode]int{}, backups: map[string]foundCopy{}, copied: map[string]int{}}
}

// foundCopy is a directory on a disk, or an intact backup.
type foundCopy struct {
	// name is how a message names it: the ID of an entry, the name of a set, or a path.
	name  string
	claim string
	files sets.Set[string]
	time  int

	inode
	reason     volumedir.Reason // of an entry of the trash
	inUse      bool
	repository string
	copyOf     string // the subvolume of which it is a standby copy
}

func (c foundCopy) isExpendable() bool {
	return c.reason != "" && c.reason != volumedir.NodeLost && c.reason != liveStandby
}

func (c foundCopy) String() string {
	return fmt.Sprintf("%s (%s %s%s, step %d) with %v", c.name, c.reason, c.node, c.repository, c.time/2, sets.List(c.files))
}

// effect is what a step is allowed to do, and has to do.
type effect struct {
	isCommand bool
	// mayDelete reports whether the step deletes a copy on purpose. It may be nil.
	mayDelete func(foundCopy) bool
	// recovers reports whether the step gives a claim its data back. It may be nil.
	recovers    func(claim string) bool
	takesNewest bool
}

// violation is a broken rule. It is zero if all hold.
type violation struct{ rule, details string }

// mounted returns the directory of each claim whose pods run.
func (s *site) mounted() map[string]string {
	all, err := s.Volumes(s.t.Context())
	must(s.t, err)
	dirs := map[string]string{}
	for _, v := range all {
		found, err := volumedir.At(s.machines[v.Node()].Paths.LocalStorage).Inspect(v.Directory())
		must(s.t, err)
		if s.isUp(v.Node()) && found.Err() == nil {
			dirs[v.Name()] = v.Path()
		}
	}
	return dirs
}

func (s *site) readCopy(node, dir string) foundCopy {
	c := foundCopy{name: dir, files: sets.New[string]()}
	files, err := os.ReadDir(dir)
	must(s.t, err)
	for _, f := range files {
		c.files.Insert(f.Name())
	}
	info, err := os.Stat(dir)
	must(s.t, err)
	subvolume, _ := btrfs.Inspect(dir) // most are none
	c.inode = inode{node, info.Sys().(*syscall.Stat_t).Ino, subvolume.UUID}
	c.time = s.lastUsed[c.inode]
	return c
}

// findCopies reads the disks of all machines that still exist, and adds the intact backups.
func (s *site) findCopies() (all []foundCopy) {
	mounted := s.mounted()
	for _, node := range sequenceNodes {
		if s.evicted[node] {
			continue
		}
		storage := s.machines[node].Paths.LocalStorage
		dirs, _ := filepath.Glob(storage + "/pvc-*_*_*")
		for _, dir := range dirs {
			c := s.readCopy(node, dir)
			c.claim = strings.Join(strings.Split(filepath.Base(dir), "_")[1:], "/")
			for claim, used := range mounted {
				if used == dir {
					c.claim = claim
					c.inUse = true
				}
			}
			all = append(all, c)
		}
		entries, _ := filepath.Glob(storage + "/.trash/*/data")
		for _, dir := range entries {
			var e volumedir.Entry
			_, err := atomicfile.ReadJSON(filepath.Dir(dir)+"/entry.json", &e)
			must(s.t, err)
			c := s.readCopy(node, dir)
			c.name = e.ID
			c.claim = e.Claim
			c.reason = e.Reason
			c.time = max(c.time, s.copied[e.ID])
			c.copyOf = e.CopyOf
			all = append(all, c)
		}
		all = append(all, s.findStandbys(node)...)
	}
	return append(all, s.findBackups(all)...)
}

// findBackups returns the intact backups. A new one has the files that its claim has now.
func (s *site) findBackups(onDisks []foundCopy) (all []foundCopy) {
	records, err := s.Repositories.List(s.t.Context())
	must(s.t, err)
	for _, b := range repository.BackupsOf(records, func(r repository.Record) bool { return !s.damaged[r.Name] }) {
		if _, known := s.backups[b.ID]; !known {
			i := slices.IndexFunc(onDisks, func(c foundCopy) bool { return c.inUse && c.claim == b.Repository.Claim })
			s.backups[b.ID] = foundCopy{name: b.Set, claim: b.Repository.Claim, files: onDisks[i].files, time: s.now, repository: b.Repository.Name}
		}
		all = append(all, s.backups[b.ID])
	}
	return all
}

// check returns the first rule that a step has broken, and advances the clock.
func (s *site) check(before []foundCopy, e effect) violation {
	s.now += 2
	after := s.findCopies()
	s.state.Lock()
	said := strings.Join(s.said, "\n")
	purges := strings.Join(s.purges, "\n")
	s.state.Unlock()
	found := s.checkKept(before, after, e, said, purges)
	for i, c := range before { // a step that first deletes a claim finds its data in the trash
		if j := slices.IndexFunc(after, func(a foundCopy) bool { return a.inode == c.inode && a.reason == volumedir.ClaimDeleted }); c.inUse && j >= 0 {
			before[i] = after[j]
		}
	}
	for _, c := range after {
		if !c.inUse {
			continue
		}
		if found.rule == "" {
			found = s.checkOwner(c)
		}
		if found.rule == "" && e.isCommand {
			found = s.checkAge(before, c, e, said)
		}
		s.lastUsed[c.inode] = s.now + 1
		s.lastNode[c.claim] = c.node
	}
	found.details += "\nthe step said:\n" + said
	return found
}

// checkKept requires a reason for each copy that has ended with the last instance of a record.
func (s *site) checkKept(before, after []foundCopy, e effect, said, purges string) violation {
	left := sets.New[string]()
	for _, c := range after {
		left = left.Union(c.files)
	}
	for _, c := range before {
		onPurpose := e.mayDelete != nil && e.mayDelete(c)
		switch {
		case left.IsSuperset(c.files), onPurpose:
		case !c.isExpendable() || !strings.Contains(purges, c.claim):
			return violation{"a record is in no copy", "it was in " + c.String()}
		case e.recovers != nil && e.recovers(c.claim):
			return violation{"making room has deleted a copy of a claim that was being recovered", "it was " + c.String()}
		case e.isCommand && !strings.Contains(said, c.name):
			return violation{"a command has deleted an entry of the trash without naming it", "it was " + c.String()}
		}
	}
	return violation{}
}

func (s *site) checkOwner(c foundCopy) violation {
	for name := range c.files {
		if owner := s.owners[name]; owner != "" && owner != c.claim {
			return violation{"a claim has the records of another", fmt.Sprintf("%s has %s of %s", c.claim, name, owner)}
		}
	}
	return violation{}
}

// checkAge compares the data that a command has left to a claim with the copies that it could have taken.
func (s *site) checkAge(before []foundCopy, taken foundCopy, e effect, said string) violation {
	source := -1
	for _, c := range before {
		if c.claim == taken.claim && c.files.Equal(taken.files) {
			source = max(source, c.time)
		}
	}
	if source < 0 {
		return violation{"a claim has files that no copy had", taken.String()}
	}
	var newer []foundCopy
	for _, c := range before {
		reachable := c.node == "" || s.isUp(c.node)
		if c.claim == taken.claim && c.time > source && reachable {
			newer = append(newer, c)
		}
	}
	for _, c := range newer {
		if taken.files.IsSuperset(c.files) {
			continue
		}
		details := fmt.Sprintf("%s has %v, instead of %s", taken.claim, sets.List(taken.files), c)
		named := slices.ContainsFunc(newer, func(other foundCopy) bool { return other.time >= c.time && isNamed(other, said) })
		if !named {
			return violation{"a command has taken older data, and has not said so", details}
		}
		if e.takesNewest && s.couldBeTaken(c, taken, said) && !isCopyOfReplaced(c, before) {
			return violation{"a command has not taken the newest copy", details}
		}
	}
	return violation{}
}

func isNamed(c foundCopy, said string) bool {
	replaced := c.inUse && strings.Contains(said, "current data")
	return replaced || strings.Contains(said, c.name)
}

// couldBeTaken reports whether a copy is of the same installation as the taken one, and needs no
// decision of a person.
func (s *site) couldBeTaken(c, taken foundCopy, said string) bool {
	sameInstallation := slices.ContainsFunc(sets.List(c.files), func(name string) bool {
		return strings.HasPrefix(name, ballastPrefix) && taken.files.Has(name)
	})
	// Only the PersistentVolume says which volume a directory with another name has continued.
	isDirectory := c.reason == "" && c.repository == ""
	renamed := isDirectory && filepath.Base(c.name) != filepath.Base(taken.name)
	unconfirmed := strings.Contains(said, "node "+c.node+" is not known")
	return sameInstallation && c.reason != volumedir.DataReplaced && !renamed && !unconfirmed
}
