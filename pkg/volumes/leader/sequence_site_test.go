package leader

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// A disk has room for a few volumes, each of which starts with the ballast.
const (
	ballastSize  = 256 << 10
	siteDiskSize = 8 * ballastSize
)

// layout is the kind of cluster that a sequence needs. Each has all that the one before it has.
type layout int

const (
	plainDisks layout = iota
	btrfsDisks
	// With threeServers, claims have pods, nodes send copies and hold leases by themselves, and the leader
	// looks after the pairs and the dead nodes after each step.
	threeServers
)

func layoutFor(steps []step) (needed layout) {
	for _, next := range steps {
		needed = max(needed, next.action.needs)
		if next.node != "" && !slices.Contains(sequenceNodes, next.node) {
			return threeServers
		}
	}
	return needed
}

// site is a world with three or four machines, and with what the test knows of the data.
type site struct {
	*world
	ledger
	layout     layout
	nodes      []string
	hardware   map[string]*hardware
	second     secondDisk
	pairs      *pairs
	clients    kubeclient.Set
	snapshots  []savedObjects
	evicted    map[string]bool
	lost       string // the node that the current step has chosen, for the repetition of its command
	epoch      fencing.Epoch
	stopLeader func()
	// heldAtRestore has the paths of the volumes that a forgotten transfer has left held.
	heldAtRestore sync.Map
	// format6 has the nodes that run that format.
	format6 sync.Map
	// delay is how far the clock of the review is ahead.
	delay time.Duration
	// listedFates has the copies as kelp volume list has shown them before the current step let time pass.
	listedFates []volumelist.Copy

	// requests counts the requests for jobs that wait for their response.
	requests atomic.Int64
	// copying is locked while the test reads the disks, so that no standby copy changes meanwhile.
	copying sync.RWMutex
	// While firstCopiesBreak is set, no standby gets its first copy.
	firstCopiesBreak atomic.Bool

	state       sync.Mutex
	crashLeader context.CancelFunc
	said        []string    // by the commands and the events of the current step
	purges      []string    // the events of the current step that name a purge
	deaths      []nodeDeath // of the current step
	// listensToEvents is set for a step that has no terminal.
	listensToEvents bool
}

// newSite returns a site with one server.
func newSite(t *testing.T, withBtrfs bool) *site {
	if withBtrfs {
		return newSiteWith(t, btrfsDisks)
	}
	return newSiteWith(t, plainDisks)
}

func newSiteWith(t *testing.T, l layout) *site {
	s := &site{ledger: newLedger(), layout: l, nodes: sequenceNodes, evicted: map[string]bool{}, hardware: map[string]*hardware{}}
	s.world = newSerialWorld(t, func(w *world) {
		if l == threeServers {
			s.nodes = failoverNodes
			w.moreServers = s.nodes[2:]
		} else {
			w.moreAgents = s.nodes[2:]
		}
	})
	s.Jobs.Pause = 100 * time.Millisecond // the leader asks this often for nodes that are down
	s.clients = withControllers(s.api)
	s.api.PrependReactor("create", "events", s.recordEvent)
	s.api.PrependReactor("delete", "pods", s.keepPodOfDeadNode)
	s.setIntercept(s.carry)
	s.watchJobs()
	for _, name := range s.nodes {
		must(t, os.WriteFile(s.machines[name].Paths.Bin+"/restic-tiny", nil, 0o600))
		s.hardware[name] = &hardware{stopSources: func() {}}
		s.addDisk(name)
	}
	s.addSecondDisk()
	for _, name := range s.nodes {
		s.startKelp(name)
	}
	s.startLeader()
	return s
}

func (s *site) recordEvent(a clienttesting.Action) (bool, runtime.Object, error) {
	event := a.(clienttesting.CreateAction).GetObject().(*corev1.Event)
	s.state.Lock()
	defer s.state.Unlock()
	if event.Reason == "VolumeTrashPurged" {
		s.purges = append(s.purges, event.Message)
	}
	if s.listensToEvents {
		s.said = append(s.said, event.Message)
	}
	return true, event, nil
}

// startLeader runs one leader after another.
func (s *site) startLeader() {
	epoch := s.epoch
	s.stopLeader = background(s.t, func(ctx context.Context) error {
		for ctx.Err() == nil {
			term, crash := context.WithCancel(ctx)
			s.state.Lock()
			s.crashLeader = crash
			s.state.Unlock()
			err := newController(s.Cluster, s.dir, epoch).run(term)
			crash()
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// say records the output of a command.
func (s *site) say(parts ...any) {
	s.state.Lock()
	defer s.state.Unlock()
	if line := strings.TrimSpace(fmt.Sprintln(parts...)); !slices.Contains(s.said, line) {
		s.said = append(s.said, line)
	}
}

func (s *site) show(u progress.Update) { s.say(u.Step) }

// take runs a step, and checks the rules afterwards.
func (s *site) take(next step) violation {
	s.state.Lock()
	s.said = nil
	s.purges = nil
	s.deaths = nil
	s.listensToEvents = false
	s.state.Unlock()
	s.lost = ""
	s.listedFates = nil
	maps.DeleteFunc(s.givenUp, func(name string, _ bool) bool { return s.isUp(name) })
	before := s.findCopies()
	s.noteForgotten(next, before)
	ctx, interrupt := context.WithCancel(s.t.Context())
	defer interrupt()
	s.scheduleFault(next, interrupt)
	var e effect
	var ended atomic.Bool
	stop := background(s.t, func(life context.Context) error {
		defer ended.Store(true)
		e = next.action.run(ctx, s, next)
		if ctx.Err() != nil && next.fault == userRepeats {
			next.action.run(life, s, next)
		}
		return nil
	})
	found := s.finish(next, ended.Load)
	s.scheduleFault(step{}, nil)
	interrupt()
	stop()
	if found.rule == "" {
		found = s.check(before, e)
	}
	s.state.Lock()
	defer s.state.Unlock()
	found.details += "\nthe step said:\n" + strings.Join(s.said, "\n")
	return found
}

func (s *site) cancelTransfers() {
	all, _ := s.Operations.List(s.t.Context()) // without them, the fault does not happen
	for _, op := range all {
		if op.Active() && op.Transfer != nil {
			_ = s.Operations.Update(s.t.Context(), &op, func(o *operation.Operation) { o.Cancel = true })
		}
	}
}
