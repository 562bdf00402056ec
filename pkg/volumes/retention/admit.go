package retention

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	storagehelpers "k8s.io/component-helpers/storage/volume"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// admitTimeout is how long a node may take to list the former data of a new claim. A busy node must not count as
// silent, because the claim would start without that data.
const admitTimeout = 5 * time.Second

// Memory has what the nodes have last listed, so that a leader still knows of former data while its node is silent.
// The zero value knows nothing.
type Memory struct {
	mu   sync.Mutex
	last volumes.Found
}

// Update records a search for all claims, and returns it with the last answers of the silent nodes.
func (m *Memory) Update(found volumes.Found) volumes.Found {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = remembering(found, m.last)
	return m.last
}

func (m *Memory) complete(found volumes.Found) volumes.Found {
	m.mu.Lock()
	defer m.mu.Unlock()
	return remembering(found, m.last)
}

// Admit returns an error that names the ways on while a claim must not get an empty volume. Otherwise it records
// which former data the claim lets go, so that this data causes no warning.
func (c Keeper) Admit(ctx context.Context, claim *corev1.PersistentVolumeClaim, known *Memory) error {
	if volumedir.IsEphemeral(claim) {
		return nil
	}
	name := claim.Namespace + "/" + claim.Name
	before, err := c.Operations.Get(ctx, operation.TransferName(name))
	if err != nil {
		return err
	}
	found, err := c.FindCopies(ctx, volumes.Search{Claim: name, OnlyTrash: true, Timeout: admitTimeout})
	if err != nil {
		return fmt.Errorf("search for former data of claim %s: %w", name, err)
	}
	// An undelete takes its entry out of the trash before the claim is bound.
	if op := found.Operations[operation.TransferName(name)]; op.ID != before.ID || bindsNewClaim(before) {
		return fmt.Errorf("kelp is filling claim %s: kelp volume cancel %[1]s stops that", name)
	}
	current := found.Pending(name)
	if current == nil || current.UID != claim.UID {
		return fmt.Errorf("claim %s has just been bound or deleted", name)
	}
	if volume := found.Facts.PromisedVolume(current); volume != "" {
		return fmt.Errorf("claim %s waits for Kubernetes to bind it to PersistentVolume %s, which names it", name, volume)
	}
	start := known.complete(found).StartOf(name)
	if start.Waits() {
		return c.holdBack(ctx, current, start)
	}
	selected := claim.Annotations[storagehelpers.AnnSelectedNode]
	if err := found.Facts.Nodes[selected].Err; err != nil { // it may be starting, and most likely has any former data
		return fmt.Errorf("%w: list trash of node %s: %w", provision.ErrNode, selected, err)
	}
	for _, former := range start.LetGo {
		if former.IsLeaving() && former.Time.Equal(found.Facts.Now) { // an acceptance needs the time of the release
			return fmt.Errorf("PersistentVolume %s of the former claim %s is not released yet", former.Volume, name)
		}
	}
	return c.AcceptFormer(ctx, start.LetGo)
}

// holdBack records on which nodes the former data of a claim is, and returns why the claim waits.
func (c Keeper) holdBack(ctx context.Context, claim *corev1.PersistentVolumeClaim, start copies.Start) error {
	if len(start.Awaited) == 0 {
		return fmt.Errorf("PersistentVolumeClaim %s/%s was created again, and waits for its former data on node %s, which does not list its trash; "+
			"to get it back: bring that node and its disk back, and run kelp volume undelete %[1]s/%[2]s; to start empty: kelp volume accept %[1]s/%[2]s",
			claim.Namespace, claim.Name, start.AwaitedNode)
	}
	nodes := sets.New(strings.Fields(claim.Annotations[copies.AwaitsAnnotation])...)
	known := nodes.Len()
	for _, former := range start.Awaited {
		if former.Kind != copies.Backup {
			nodes.Insert(former.Node)
		}
	}
	if nodes.Len() > known {
		if err := c.annotate(ctx, claim, copies.AwaitsAnnotation, strings.Join(sets.List(nodes), " ")); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s; %s", copies.Describe(start.Awaited), strings.Join(start.Awaited[0].Advice(), "; "))
}

func bindsNewClaim(op operation.Operation) bool {
	return op.Active() && op.Transfer != nil && op.Transfer.Source == ""
}

// remembering returns the result of a search, in which each silent node has its answer from an earlier search.
func remembering(f volumes.Found, earlier volumes.Found) volumes.Found {
	f.Facts.Nodes = maps.Clone(f.Facts.Nodes)
	for name, node := range f.Facts.Nodes {
		if node.Err != nil && !f.Facts.Lost[name] {
			node.Trash = earlier.Facts.Nodes[name].Trash
			node.Volumes = earlier.Facts.Nodes[name].Volumes
			node.Stamps = earlier.Facts.Nodes[name].Stamps
			f.Facts.Nodes[name] = node
		}
	}
	f.ByClaim = copies.List(f.Facts)
	return f
}
