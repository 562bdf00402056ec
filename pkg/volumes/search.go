package volumes

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Search describes a search for copies.
type Search struct {
	// Claim lets the nodes leave out other claims.
	Claim string
	// Homes has nodes that have had a volume of each claim, from a snapshot or an operation.
	Homes map[string][]string
	// Lost are nodes that count as removed.
	Lost []string
	// Afresh looks again for the repositories that were missing. Each search for a recovery sets it.
	Afresh bool
	// OnlyTrash leaves out the standby copies, all sizes and the dates of directories, so that nodes respond at once.
	OnlyTrash bool
	// Timeout replaces the time that a node may take.
	Timeout time.Duration
}

// Found is all copies of the claims, and the state of the cluster in which they were found.
type Found struct {
	Facts      copies.Facts
	ByClaim    map[string][]copies.Copy
	Bound      []Volume // of all types, sorted by claim
	Operations map[string]operation.Operation
}

// Of returns the copies of a claim, the newest first.
func (f Found) Of(claim string) []copies.Copy { return f.ByClaim[claim] }

// Unasked returns the nodes that can have a copy of a claim, and have not responded.
func (f Found) Unasked(claim string) []copies.Unasked { return f.Facts.Unasked(claim, f.Of(claim)) }

// Choose applies a rule to the copies of a claim, as [copies.Facts.Choose] does.
func (f Found) Choose(claim string, rule copies.Rule) (copies.Choice, error) {
	return f.ChooseAmong(claim, f.Of(claim), rule)
}

// ChooseAmong is Choose for a caller that has removed or added copies.
func (f Found) ChooseAmong(claim string, list []copies.Copy, rule copies.Rule) (copies.Choice, error) {
	return f.Facts.Choose(claim, list, rule)
}

// Volumes returns the bound volumes that kelp can back up.
func (f Found) Volumes() []Volume {
	return slices.DeleteFunc(slices.Clone(f.Bound), func(v Volume) bool { return v.Omitted() != "" })
}

// VolumeOf returns the volume of a claim, if kelp can back it up.
func (f Found) VolumeOf(claim string) (Volume, bool) {
	i, found := slices.BinarySearchFunc(f.Bound, claim, func(v Volume, name string) int { return cmp.Compare(v.Name(), name) })
	if !found || f.Bound[i].Omitted() != "" {
		return Volume{}, false
	}
	return f.Bound[i], true
}

// FindCopies lists the copies of the claims: directories and the trash on all nodes, and backups.
func (c *Cluster) FindCopies(ctx context.Context, s Search) (Found, error) {
	if s.Afresh {
		if _, err := c.FindMissing(ctx, func(repository.Record) bool { return true }); err != nil {
			return Found{}, err
		}
	}
	f, err := c.FindBackups(ctx)
	if err != nil {
		return Found{}, err
	}
	return c.AskNodes(ctx, f, s)
}

// FindBackups is FindCopies without requests to nodes. With names, it reads only these repositories.
func (c *Cluster) FindBackups(ctx context.Context, names ...string) (Found, error) {
	f, err := c.FindObjects(ctx)
	if err != nil {
		return Found{}, err
	}
	f.Operations, err = c.Operations.List(ctx)
	if err != nil {
		return Found{}, err
	}
	f.Facts.Repositories, err = c.readRepositories(ctx, names)
	if err != nil {
		return Found{}, err
	}
	f.Facts.GoneServers, err = c.goneServers(ctx, f.Facts.Repositories)
	f.ByClaim = copies.List(f.Facts)
	return f, err
}

func (c *Cluster) readRepositories(ctx context.Context, names []string) (map[string]repository.Record, error) {
	if len(names) == 0 {
		return c.Repositories.List(ctx)
	}
	all := map[string]repository.Record{}
	for _, name := range names {
		r, err := c.Repositories.Get(ctx, name)
		if err != nil {
			return nil, err
		}
		if r.Name != "" {
			all[name] = r
		}
	}
	return all, nil
}

// FindObjects returns the PersistentVolumes and the claims, without any copies.
func (c *Cluster) FindObjects(ctx context.Context) (Found, error) {
	pvs, claims, err := c.listObjects(ctx)
	if err != nil {
		return Found{}, err
	}
	f := Found{Bound: boundOf(pvs, claims)}
	f.Facts = copies.Facts{Now: time.Now(), Volumes: map[string]*corev1.PersistentVolume{}, Claims: map[types.UID]bool{}}
	f.Facts.OtherVolumes = map[string]*corev1.PersistentVolume{}
	for i := range pvs {
		if pv := &pvs[i]; pv.Spec.ClaimRef != nil && (IsLocal(pv) || volumedir.IsIncluded(pv)) {
			f.Facts.Volumes[pv.Name] = pv
		} else {
			f.Facts.OtherVolumes[pv.Name] = pv
		}
	}
	f.Facts.ClaimsByName = map[string]*corev1.PersistentVolumeClaim{}
	f.Facts.Retention.Excluded = map[string]bool{}
	for i := range claims {
		v := Volume{Claim: &claims[i]}
		f.Facts.Claims[v.Claim.UID] = true
		f.Facts.ClaimsByName[v.Name()] = v.Claim
		f.Facts.Retention.Excluded[v.Name()] = !v.Wanted()
	}
	return f, nil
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
