package leader

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// A disk has room for a few volumes, each of which starts with the ballast.
const (
	ballastSize  = 256 << 10
	siteDiskSize = 8 * ballastSize
)

// fault interrupts a command.
type fault string

const (
	leaderCrashes fault = "the leader crashes"
	userCancels   fault = "the user runs kelp volume cancel"
	userRepeats   fault = "the user presses Ctrl-C and repeats it"
)

var faults = []fault{leaderCrashes, userCancels, userRepeats}

// site is a world with three machines, and with what the test knows of the data.
type site struct {
	*world
	ledger
	clients    kubeclient.Set
	snapshots  []savedObjects
	evicted    map[string]bool
	lost       string // the node that the current step has chosen, for the repetition of its command
	epoch      fencing.Epoch
	stopLeader func()

	state       sync.Mutex
	crashLeader context.CancelFunc
	said        []string // by the commands and the events of the current step
	purges      []string // the events of the current step that name a purge
	// listensToEvents is set for a step that has no terminal.
	listensToEvents bool
}

var resticVersion = sync.OnceValues(exec.Command("restic", "version").Output)

func newSite(t *testing.T, withBtrfs bool) *site {
	s := &site{ledger: newLedger(), evicted: map[string]bool{}}
	s.world = newSerialWorld(t, func(w *world) { w.moreAgents = sequenceNodes[2:] })
	for _, m := range s.machines {
		version, err := resticVersion()
		must(t, err, os.WriteFile(m.Paths.Bin+"/restic-version", version, 0o600))
		if withBtrfs {
			continue
		}
		dir := m.Paths.LocalStorage
		must(t, os.MkdirAll(dir, 0o700))
		must(t, unix.Mount("none", dir, "tmpfs", 0, fmt.Sprint("size=", siteDiskSize)))
		t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	}
	if withBtrfs {
		s.mountBtrfs()
	}
	s.clients = withControllers(s.api)
	s.api.PrependReactor("create", "events", s.recordEvent)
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
	s.said = append(s.said, strings.TrimSpace(fmt.Sprintln(parts...)))
}

func (s *site) show(u progress.Update) { s.say(u.Step) }

// take runs a step, and checks the rules afterwards.
func (s *site) take(next step) violation {
	s.state.Lock()
	s.said = nil
	s.purges = nil
	s.listensToEvents = false
	s.state.Unlock()
	s.lost = ""
	before := s.findCopies()
	ctx, interrupt := context.WithCancel(s.t.Context())
	defer interrupt()
	s.afterJobs(next.afterJobs, func() { s.cause(next.fault, interrupt) })
	effect := next.action.run(ctx, s, next)
	s.afterJobs(0, nil)
	if ctx.Err() != nil {
		next.action.run(s.t.Context(), s, next)
	}
	s.settle()
	return s.check(before, effect)
}

// afterJobs calls a function once, when the nodes have finished a number of jobs. With 0, it never does.
func (s *site) afterJobs(count int, do func()) {
	var counting sync.Mutex
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered = func(method, body string) {
		var r job.Report
		if json.Unmarshal([]byte(body), &r) != nil || !r.Done || method == http.MethodDelete {
			return
		}
		counting.Lock()
		defer counting.Unlock()
		count--
		if count == 0 {
			do()
		}
	}
}

func (s *site) cause(f fault, interrupt func()) {
	switch f {
	case leaderCrashes:
		s.state.Lock()
		defer s.state.Unlock()
		s.crashLeader()
	case userCancels:
		s.cancelTransfers()
	case userRepeats:
		interrupt()
	}
}

func (s *site) cancelTransfers() {
	all, _ := s.Operations.List(s.t.Context()) // without them, the fault does not happen
	for _, op := range all {
		if op.Active() && op.Transfer != nil {
			_ = s.Operations.Update(s.t.Context(), &op, func(o *operation.Operation) { o.Cancel = true })
		}
	}
}

// isUp reports whether a machine responds.
func (s *site) isUp(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.down[node]
}

// changeNode changes the Node of a machine.
func (s *site) changeNode(name string, change func(*corev1.Node)) {
	api := s.api.CoreV1().Nodes()
	node, err := api.Get(s.t.Context(), name, metav1.GetOptions{})
	must(s.t, err)
	change(node)
	_, err = api.Update(s.t.Context(), node, metav1.UpdateOptions{})
	must(s.t, err)
}
