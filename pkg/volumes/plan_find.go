package volumes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// askTimeout is how long a node may take to list its trash and its directories. One that is not ready
// gets less, because it is usually off.
const (
	askTimeout         = 3 * job.MeasureTrashTimeout
	askNotReadyTimeout = 3 * time.Second
)

// Search describes a search for copies.
type Search struct {
	// Claim lets the nodes leave out other claims.
	Claim string
	// Homes has nodes that have had a volume of each claim, from a snapshot or an operation.
	Homes map[string][]string
	// Lost are nodes that count as removed.
	Lost []string
	// Timeout replaces the time that a node may take.
	Timeout time.Duration
}

// Found is all copies of the claims, and the state of the cluster in which they were found.
type Found struct {
	facts      copies.Facts
	byClaim    map[string][]copies.Copy
	bound      []Volume // of all types, sorted by claim
	operations map[string]operation.Operation
}

// Of returns the copies of a claim, the newest first.
func (f Found) Of(claim string) []copies.Copy { return f.byClaim[claim] }

// Unasked returns an error for each node that can have a copy of a claim, and has not responded.
func (f Found) Unasked(claim string) []error { return f.facts.Unasked(claim, f.Of(claim)) }

// volumes returns the bound volumes that kelp can back up.
func (f Found) volumes() []Volume {
	return slices.DeleteFunc(slices.Clone(f.bound), func(v Volume) bool { return v.omitted() != "" })
}

func (f Found) volumeOf(claim string) (Volume, bool) {
	i, found := slices.BinarySearchFunc(f.bound, claim, func(v Volume, name string) int { return cmp.Compare(v.Name(), name) })
	if !found || f.bound[i].omitted() != "" {
		return Volume{}, false
	}
	return f.bound[i], true
}

// FindCopies lists the copies of the claims: directories and the trash on all nodes, and backups.
func (c *Cluster) FindCopies(ctx context.Context, s Search) (Found, error) {
	f, err := c.findBackups(ctx)
	if err != nil {
		return Found{}, err
	}
	return c.askNodes(ctx, f, s)
}

// findBackups is FindCopies without requests to nodes.
func (c *Cluster) findBackups(ctx context.Context) (Found, error) {
	pvs, claims, err := c.listObjects(ctx)
	if err != nil {
		return Found{}, err
	}
	f := Found{bound: boundOf(pvs, claims)}
	f.facts = copies.Facts{Now: time.Now(), Volumes: map[string]*corev1.PersistentVolume{}, Claims: map[types.UID]bool{}}
	for i := range pvs {
		if pv := &pvs[i]; pv.Spec.ClaimRef != nil && (isLocal(pv) || volumedir.IsIncluded(pv)) {
			f.facts.Volumes[pv.Name] = pv
		}
	}
	for _, claim := range claims {
		f.facts.Claims[claim.UID] = true
	}
	f.operations, err = c.Operations.List(ctx)
	if err != nil {
		return Found{}, err
	}
	f.facts.Repositories, err = c.Repositories.List(ctx)
	if err != nil {
		return Found{}, err
	}
	f.facts.GoneServers, err = c.goneServers(ctx, f.facts.Repositories)
	f.byClaim = copies.List(f.facts)
	return f, err
}

func (c *Cluster) goneServers(ctx context.Context, all map[string]repository.Record) (map[string]bool, error) {
	gone := map[string]bool{}
	for _, r := range all {
		if _, known := gone[r.Location.Server]; known || r.Location.InBucket() {
			continue
		}
		left, err := c.GoneWithServer(ctx, r.Location)
		if err != nil {
			return nil, err
		}
		gone[r.Location.Server] = left
	}
	return gone, nil
}

// askNodes adds what the nodes have to the result of findBackups.
func (c *Cluster) askNodes(ctx context.Context, f Found, s Search) (Found, error) {
	nodes, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return Found{}, fmt.Errorf("list nodes: %w", err)
	}
	members, err := registry.List(ctx, c.Documents)
	if err != nil {
		return Found{}, err
	}
	f.facts.Servers = map[string]bool{}
	for _, m := range members {
		f.facts.Servers[m.Name] = m.Role == registry.Server
	}
	answers := make([]copies.Node, len(nodes.Items))
	var asking errgroup.Group
	asking.SetLimit(32)
	for i := range nodes.Items {
		if !slices.Contains(s.Lost, nodes.Items[i].Name) {
			asking.Go(func() error {
				answers[i] = c.ask(ctx, &nodes.Items[i], f.facts, s)
				return nil
			})
		}
	}
	_ = asking.Wait() // none fails
	f.facts.Nodes = map[string]copies.Node{}
	for i, n := range nodes.Items {
		f.facts.Nodes[n.Name] = answers[i]
	}
	f.operations, err = c.Operations.List(ctx) // after the trash, from which they take entries
	if err != nil {
		return Found{}, err
	}
	f.facts.Homes = homesIn(f.operations, s.Homes)
	pairs, err := c.Standbys.List(ctx)
	if err != nil {
		return Found{}, err
	}
	for _, p := range pairs {
		f.facts.Homes[p.Claim] = append(slices.Clone(f.facts.Homes[p.Claim]), p.Standby)
	}
	f.facts.Now = time.Now()
	f.byClaim = copies.List(f.facts)
	return f, ctx.Err()
}

// homesIn adds the nodes of each claim's last transfer to the known ones. A move of format 4 has left no
// other record.
func homesIn(operations map[string]operation.Operation, known map[string][]string) map[string][]string {
	homes := map[string][]string{}
	maps.Copy(homes, known)
	for _, op := range operations {
		if t := op.Transfer; t != nil && op.Error == "" {
			homes[t.Claim] = append(slices.Clone(homes[t.Claim]), t.Source, t.Target)
		}
	}
	return homes
}

// ask returns the trash and the directories of a node.
func (c *Cluster) ask(ctx context.Context, node *corev1.Node, facts copies.Facts, s Search) copies.Node {
	timeout := cmp.Or(s.Timeout, askTimeout)
	switch {
	case nodefacts.Ready(node):
	case machines.IsLost(node):
		return copies.Node{Err: errors.New("it is declared lost")}
	default:
		timeout = min(timeout, askNotReadyTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	trash, err := c.askOnce(ctx, node.Name, job.Job{Kind: job.ListTrash, Claim: s.Claim})
	if err != nil {
		return copies.Node{Err: err}
	}
	inventory, err := c.inventoryOf(ctx, node.Name)
	if err != nil {
		return copies.Node{Err: err}
	}
	answer := copies.Node{Trash: entriesOf(node.Name, trash.Trash), Standbys: entriesOf(node.Name, trash.StandbyCopies), Volumes: inventory.Volumes, Disk: trash.Disk}
	var strays []string
	for _, v := range inventory.Volumes {
		name := filepath.Base(v.Path)
		if v.State == volumedir.Present && facts.IsStray(node.Name, name) && len(strays) < maxStrays {
			strays = append(strays, name)
		}
	}
	if len(strays) > 0 {
		dated, _ := c.askOnce(ctx, node.Name, job.Job{Kind: job.Date, IDs: strays}) // without a time, they are still named
		answer.Strays = dated.Trees
	}
	return answer
}

// maxStrays is how many directories one job dates. Their names travel in its URL.
const maxStrays = 100

// askOnce runs a job without waiting for a node that does not respond.
func (c *Cluster) askOnce(ctx context.Context, node string, j job.Job) (job.Report, error) {
	hasty := c.Jobs
	hasty.Patience = 0
	return hasty.Run(ctx, node, j, nil)
}

// inventoryOf returns the volumes that a node has on its disk.
func (c *Cluster) inventoryOf(ctx context.Context, node string) (found volumedir.Inventory, err error) {
	text, err := c.Jobs.Send(ctx, http.MethodGet, volumedir.ServerPath+url.PathEscape(node)+"/")
	if err != nil {
		return found, fmt.Errorf("list volumes: %w", err)
	}
	if err := json.Unmarshal([]byte(text), &found); err != nil {
		return found, fmt.Errorf("decode volumes: %w", err)
	}
	return found, nil
}

// GoneWithServer reports whether a location is a directory of a server that has left the cluster.
func (c *Cluster) GoneWithServer(ctx context.Context, at Location) (bool, error) {
	if at.InBucket() {
		return false, nil
	}
	if m, err := registry.Get(ctx, c.Documents, at.Server); err == nil && m.Role == registry.Agent {
		return true, nil // an agent has its name now
	}
	return c.Gone(ctx, at.Server)
}
