package restore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// removalTimeout limits one attempt to remove a machine.
const removalTimeout = time.Minute

// lostMachine is a machine in a snapshot that no longer exists.
type lostMachine struct {
	Name string `json:"name"`
	// Joined tells it apart from a machine that joins with its name after the restore.
	Joined time.Time `json:"joined"`
	// Manifests are its files that this server applies from now on.
	Manifests []string `json:"manifests,omitempty"`
}

// removal is what a restore leaves to the running server.
type removal struct {
	// Epoch is the ID of the restore generation. It is another one if the restore was not completed.
	Epoch    string        `json:"epoch"`
	Machines []lostMachine `json:"machines"`
}

// chooseLost returns the machines that a restore on the node own removes.
func chooseLost(all []registry.Machine, own string, opts Options, serverIsLost func(name string) bool) (lost []lostMachine) {
	for _, m := range all {
		server := m.Role == registry.Server && !opts.KeepServers && serverIsLost(m.Name)
		agent := m.Role == registry.Agent && opts.RemoveAgents
		isLost := server || agent || slices.Contains(opts.evicted, m.Name)
		if isLost && m.Name != own {
			lost = append(lost, lostMachine{Name: m.Name, Joined: m.Joined})
		}
	}
	return lost
}

func lostNames(lost []lostMachine) (names []string) {
	for _, m := range lost {
		names = append(names, m.Name)
	}
	return names
}

// HasLostMachines reports whether a restore has left work for RemoveLostMachines.
func HasLostMachines(paths config.Paths) bool { return atomicfile.Exists(paths.Recovery) }

// RemoveLostMachines evicts the machines that the last restore has found to be lost. It needs the API
// server, and can be repeated.
func RemoveLostMachines(ctx context.Context, paths config.Paths, documents *state.Store, evict func(context.Context, string) error) error {
	var r removal
	if _, err := atomicfile.ReadJSON(paths.Recovery, &r); err != nil {
		return err
	}
	current, err := fencing.Current(paths)
	if err != nil {
		return err
	}
	if current.ID != r.Epoch {
		r.Machines = nil
	}
	for _, m := range r.Machines {
		if err := m.remove(ctx, paths, documents, evict); err != nil {
			return fmt.Errorf("remove lost machine %s: %w", m.Name, err)
		}
	}
	return atomicfile.Remove(paths.Recovery)
}

func (m lostMachine) remove(ctx context.Context, paths config.Paths, documents *state.Store, evict func(context.Context, string) error) error {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	switch now, err := registry.Get(ctx, documents, m.Name); {
	case errors.Is(err, registry.ErrUnknown), err == nil && !now.Joined.Equal(m.Joined):
		return nil
	case err != nil:
		return err
	}
	if err := evict(ctx, m.Name); err != nil {
		return err
	}
	log.G(ctx).WithField("node", m.Name).Info("removed lost machine")
	clients, err := kubeclient.Connect(pki.KubeconfigOf(paths, pki.Kelp), "kelp")
	if err != nil {
		return err
	}
	// Its files are gone, and must not count as valid snapshots.
	own := metav1.ListOptions{LabelSelector: apis.SnapshotNodeLabel + "=" + m.Name}
	err = clients.Dynamic.Resource(apis.Snapshots).DeleteCollection(ctx, metav1.DeleteOptions{}, own)
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsBadRequest(err) { // a long name is no label
		return fmt.Errorf("delete snapshot objects: %w", err)
	}
	return m.deleteAddons(ctx, clients)
}

// deleteAddons deletes the Addons of the manifests that have moved to this server, without their
// objects. Otherwise no change of the files could prune these.
func (m lostMachine) deleteAddons(ctx context.Context, clients kubeclient.Set) error {
	if len(m.Manifests) == 0 {
		return nil
	}
	addons := clients.Dynamic.Resource(apis.Addons).Namespace(metav1.NamespaceSystem)
	list, err := addons.List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list addons: %w", err)
	}
	all, err := apis.DecodeAll[apis.Addon](list.Items)
	if err != nil {
		return err
	}
	for _, a := range all {
		if a.Spec.Server != m.Name || !slices.Contains(m.Manifests, a.Spec.File) {
			continue
		}
		if err := addons.Delete(ctx, a.GetName(), metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete addon %s: %w", a.GetName(), err)
		}
	}
	return nil
}

// requestVolumes makes the first start in a restore generation restore the volumes that are missing.
func (m *setup) requestVolumes(ctx context.Context, next fencing.Epoch) error {
	dir, err := filepath.Abs(filepath.Dir(m.snapshot.File))
	if err != nil {
		return fmt.Errorf("find directory of the snapshot: %w", err)
	}
	r := volumes.Recovery{Epoch: next.ID, From: volumes.Location{Server: m.cfg.Node.Name, Path: dir}, Lost: lostNames(m.lost), RollBack: m.opts.RollBackVolumes}
	if u, remote, _ := store.ParseURL(m.opts.Source); remote {
		r.From.Path = strings.TrimSuffix(store.S3Scheme+u.Bucket+"/"+u.Folder, "/")
	}
	if v := m.snapshot.Volumes; v != nil {
		r.Snapshot = v.Name
	} else if r.RollBack {
		r.Listed = append([]string{}, m.original.backups...) // not nil
	}
	r.Saved = m.snapshot.Created
	r.Prefer = m.opts.Prefer
	m.report.OnlyBackups = r.Prefer == copies.PreferBackup || next.Drill != nil
	if !r.RollBack || next.Drill != nil {
		m.report.Backups = m.backupsToHandle(ctx, r.From)
	}
	return volumes.RequestRecovery(m.cfg.Paths(), r)
}
