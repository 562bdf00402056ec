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
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// AskTimeout is how long a node may take to list its trash and its directories. One that is not ready
// gets less, because it is usually off.
const (
	AskTimeout         = 3 * job.MeasureTrashTimeout
	askNotReadyTimeout = 3 * time.Second
)

// AskNodes adds what the nodes have to the result of findBackups.
func (c *Cluster) AskNodes(ctx context.Context, f Found, s Search) (Found, error) {
	nodes, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return Found{}, fmt.Errorf("list nodes: %w", err)
	}
	members, err := registry.List(ctx, c.Documents)
	if err != nil {
		return Found{}, err
	}
	f.Facts.Servers = map[string]bool{}
	f.Facts.Lost = map[string]bool{}
	for _, m := range members {
		f.Facts.Servers[m.Name] = m.Role == registry.Server
		f.Facts.Lost[m.Name] = m.State == registry.Evicted
	}
	answers := fanout.Ask(ctx, nodes.Items, cmp.Or(s.Timeout, AskTimeout), func(ctx context.Context, n corev1.Node) (copies.Node, error) {
		return c.ask(ctx, &n, f.Facts, s)
	})
	f.Facts.Nodes = map[string]copies.Node{}
	for _, a := range answers {
		a.Value.Err = a.Err
		f.Facts.Nodes[a.Machine.Name] = a.Value
		if isOutOfService(&a.Machine) {
			f.Facts.Lost[a.Machine.Name] = true
		}
	}
	f.Operations, err = c.Operations.List(ctx) // after the trash, from which they take entries
	if err != nil {
		return Found{}, err
	}
	f.Facts.Homes = homesIn(f.Operations, s.Homes)
	pairs, err := c.Standbys.List(ctx)
	if err != nil {
		return Found{}, err
	}
	f.Facts.Fenced = map[string][]string{}
	for _, p := range pairs {
		if p.State == standby.Promoted {
			f.Facts.Fenced[p.Claim] = append(f.Facts.Fenced[p.Claim], p.Primary)
		}
		f.Facts.Homes[p.Claim] = append(slices.Clone(f.Facts.Homes[p.Claim]), p.Standby)
	}
	letGo, err := state.Get[Accepted](ctx, c.Documents, AcceptedDocument)
	if err != nil {
		return Found{}, err
	}
	f.Facts.Accepted = letGo.Volumes
	f.Facts.KeepDeleted = c.keepDeleted()
	f.Facts.Now = time.Now()
	f.ByClaim = copies.List(f.Facts)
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

// isOutOfService reports whether kelp node lost, a user or a fencing controller has declared a node to be off.
func isOutOfService(n *corev1.Node) bool {
	tainted := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
	return tainted && !nodefacts.Ready(n)
}

// ask returns the trash and the directories of a node.
func (c *Cluster) ask(ctx context.Context, node *corev1.Node, facts copies.Facts, s Search) (copies.Node, error) {
	switch {
	case slices.Contains(s.Lost, node.Name):
		return copies.Node{}, nil
	case nodefacts.Ready(node):
	case machines.IsLost(node):
		return copies.Node{}, errors.New("it is declared lost")
	default:
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askNotReadyTimeout)
		defer cancel()
	}
	trash, err := c.AskOnce(ctx, node.Name, job.Job{Kind: job.ListTrash, Claim: s.Claim, Unmeasured: s.OnlyTrash})
	if err != nil {
		return copies.Node{}, err
	}
	inventory, err := c.InventoryOf(ctx, node.Name)
	if err != nil {
		return copies.Node{}, err
	}
	if s.OnlyTrash {
		return copies.Node{Trash: entriesOf(node.Name, trash.Trash), Volumes: inventory.Volumes, Stamps: trash.Stamps, DiskAway: inventory.DiskAway}, nil
	}
	answer := copies.Node{Trash: entriesOf(node.Name, trash.Trash), Standbys: entriesOf(node.Name, trash.StandbyCopies), Volumes: inventory.Volumes, Disk: trash.Disk}
	answer.Stamps = trash.Stamps
	answer.DiskAway = inventory.DiskAway
	for _, other := range inventory.Others {
		if other.DiskAway {
			answer.AwayDirs = append(answer.AwayDirs, job.Reason(other.Dir))
		}
	}
	var strays []string
	for _, v := range inventory.Volumes {
		if v.State == volumedir.Present && facts.IsStray(node.Name, v.Path) && len(strays) < maxStrays {
			strays = append(strays, job.TreeID(v.Path))
		}
	}
	if len(strays) > 0 {
		dated, err := c.AskOnce(ctx, node.Name, job.Job{Kind: job.Date, IDs: strays})
		if err != nil && !job.IsFailure(err) { // a node that cannot date the directories still names them
			return copies.Node{}, err
		}
		answer.Strays = dated.Trees
	}
	return answer, nil
}

// maxStrays is how many directories one job dates. Their names travel in its URL.
const maxStrays = 100

// AskOnce runs a job without waiting for a node that does not respond.
func (c *Cluster) AskOnce(ctx context.Context, node string, j job.Job) (job.Report, error) {
	hasty := c.Jobs
	hasty.Patience = 0
	return hasty.Run(ctx, node, j, nil)
}

// InventoryOf returns the volumes that a node has on its disk.
func (c *Cluster) InventoryOf(ctx context.Context, node string) (found volumedir.Inventory, err error) {
	text, err := c.Jobs.Send(ctx, http.MethodGet, volumedir.ServerPath+url.PathEscape(node)+"/")
	if err != nil {
		return found, fmt.Errorf("list volumes: %w", err)
	}
	if err := json.Unmarshal([]byte(text), &found); err != nil {
		return found, fmt.Errorf("decode volumes: %w", err)
	}
	return found, nil
}

// SurveyStandbys asks a machine for its sides of all pairs. The times are those of this machine's clock.
// With standby.ErrDiskDead, it also returns what the machine knows without its disk. Moves are the IDs
// for Survey.Arrived.
func (c *Cluster) SurveyStandbys(ctx context.Context, node string, moves ...string) (standby.Survey, error) {
	r, err := c.AskOnce(ctx, node, job.Job{Kind: job.SurveyStandbys, IDs: moves})
	if err != nil {
		return standby.Survey{}, err
	}
	r.Standbys.AdjustTo(time.Now())
	if !r.Standbys.DiskDied.IsZero() {
		return r.Standbys, fmt.Errorf("node %s: %w", node, standby.ErrDiskDead)
	}
	return r.Standbys, nil
}

// entriesOf returns the entries in the report of a node. Their IDs end up in commands that users paste.
func entriesOf(node string, reported []Deleted) (list []Deleted) {
	for _, d := range reported {
		d.Node = node
		d.Expires = time.Time{}
		hasValidPlace := d.NodePath == "" || nodepaths.Check(d.NodePath) == nil
		if volumedir.ValidID(d.ID) && hasValidPlace {
			list = append(list, d)
		}
	}
	return list
}
