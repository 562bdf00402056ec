package volumelist

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/robfig/cron/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Status is the volume of a claim with its backups.
type Status struct {
	Claim     string `json:"claim"` // namespace/name
	Volume    string `json:"volume"`
	Node      string `json:"node"`
	NodePath  string `json:"nodePath,omitempty"` // unless it is in the default directory
	Requested int64  `json:"requested"`          // bytes
	// Used is the space on the disk, in bytes: now if it was measured, else at the last backup, else -1.
	Used     int64           `json:"used"`
	Excluded bool            `json:"excluded,omitempty"`
	Lost     bool            `json:"lost,omitempty"` // its node has left the cluster
	Last     *volumes.Backup `json:"lastBackup,omitempty"`
	// Backups are the backups that a restore takes without their names, the newest first.
	Backups []volumes.Backup `json:"-"`
	// Usable are those of them whose freeze has not failed, with their repositories.
	Usable []repository.Stored `json:"-"`
	// Omitted is why kelp does not back up this kind of volume, or "". Then it has no node.
	Omitted string `json:"omitted,omitempty"`
	// Includable is set for an omitted volume that an annotation would include.
	Includable bool `json:"-"`
	// Missing is set by Measure if the node lacks the data, and Unmeasured if it has not answered.
	Missing    string `json:"missing,omitempty"`
	Unmeasured bool   `json:"unmeasured,omitempty"`
	// Unwritable is set by Measure if its disk is read-only or full.
	Unwritable bool `json:"unwritable,omitempty"`
	// Hidden is set by Measure if an image covers a part of the volume in a container that runs.
	Hidden *volumedir.Hidden `json:"hidden,omitempty"`
	// Newest is set by Measure if the volume is missing or lost, and a recovery has a copy to take.
	// Searched is set if all nodes that can have one have responded.
	Newest   *copies.Copy `json:"-"`
	Searched bool         `json:"-"`
	// Unprotected is why the volume has no recent backup although it should, or "".
	Unprotected string `json:"unprotected,omitempty"`
	// NoRoom is why the last snapshots of a server have left the volume out for lack of space, or "".
	NoRoom string `json:"noRoom,omitempty"`
	// Operation is the progress of a restore or move, and Failed why the last one failed.
	Operation string `json:"operation,omitempty"`
	Failed    string `json:"failed,omitempty"`
	// Standby is nil unless the claim asks for a standby copy.
	Standby *StandbyStatus `json:"standby,omitempty"`
	Evidence

	directory string
}

// Oversized reports whether the volume uses more than its claim requests.
func (s Status) Oversized() bool { return s.Used > s.Requested }

// ListIfUsed is List, but returns nothing if the cluster has never backed up or moved a volume.
func (c Lister) ListIfUsed(ctx context.Context, cfg config.Snapshots) ([]Status, error) {
	if !cfg.Volumes {
		// The last operation is never deleted.
		if operations, err := c.Operations.List(ctx); len(operations) == 0 {
			return nil, err
		}
	}
	return c.List(ctx, cfg)
}

// RunningBackup returns the progress of a backup, or "" if none runs.
func (c Lister) RunningBackup(ctx context.Context) (string, error) {
	operations, err := c.Operations.List(ctx)
	for _, op := range operations {
		if op.Backup != nil && op.Active() {
			return cmp.Or(op.Progress, "it waits for its turn"), nil
		}
	}
	return "", err
}

// List returns the volumes, sorted by claim. It sends no requests to nodes.
func (c Lister) List(ctx context.Context, cfg config.Snapshots) ([]Status, error) {
	found, err := c.FindBackups(ctx)
	if err != nil || len(found.Bound) == 0 {
		return nil, err
	}
	h := history{now: time.Now(), config: cfg, operations: found.Operations, newest: map[string]repository.Stored{}}
	h.begun = firstScheduled(found.Facts.Repositories)
	if h.sets, err = c.Sets(ctx); err != nil {
		return nil, err
	}
	var list []Status
	gone := map[string]bool{}
	for _, v := range found.Bound {
		if reason := v.Omitted(); reason != "" {
			list = append(list, Status{
				Claim: v.Name(), Volume: v.PV.Name, Requested: v.Shape().Bytes, Used: -1, Excluded: !v.Wanted(),
				Omitted: reason, Includable: volumedir.IsStatic(v.PV),
			})
			continue
		}
		if _, known := gone[v.Node()]; !known {
			if gone[v.Node()], err = c.Gone(ctx, v.Node()); err != nil {
				return nil, err
			}
		}
		backups := copies.BackupsOf(found.Of(v.Name()), v.Identity())
		if len(backups) > 0 {
			h.newest[v.PV.Name] = backups[0]
		}
		s := h.statusOf(v)
		s.Evidence = EvidenceOf(backups, h.operations[operation.TransferName(s.Claim)], h.now)
		for _, b := range backups {
			if b.Repository.Problem == "" && !b.FreezeFailed() {
				s.Backups = append(s.Backups, b.Backup)
			}
		}
		s.Usable = usable(backups)
		s.Lost = gone[v.Node()]
		elsewhere, err := c.usedElsewhere(ctx, v)
		if err != nil {
			return nil, err
		}
		s.Unprotected = cmp.Or(elsewhere, s.Unprotected)
		list = append(list, s)
	}
	return list, c.addStandbys(ctx, list, found.Bound)
}

func usable(backups []repository.Stored) []repository.Stored {
	return slices.DeleteFunc(slices.Clone(backups), func(b repository.Stored) bool { return b.Repository.Problem != "" || b.FreezeFailed() })
}

// firstScheduled returns the time of the oldest scheduled backup of any volume, or zero.
func firstScheduled(all map[string]repository.Record) (first time.Time) {
	for _, r := range all {
		for _, b := range r.Backups {
			isFirst := first.IsZero() || b.Time.Before(first)
			if b.Scheduled && isFirst {
				first = b.Time
			}
		}
	}
	return first
}

// history is what the cluster state says about volumes.
type history struct {
	now        time.Time
	config     config.Snapshots
	begun      time.Time // the first scheduled backup; before it, none was due
	sets       []volumes.Set
	operations map[string]operation.Operation
	newest     map[string]repository.Stored // by volume
}

func (h history) statusOf(v volumes.Volume) Status {
	s := Status{Claim: v.Name(), Volume: v.PV.Name, Node: v.Node(), Requested: v.Shape().Bytes, Used: -1, Excluded: !v.Wanted(), directory: v.Directory()}
	s.NodePath = v.Shape().NodePath
	if b, found := h.newest[v.PV.Name]; found {
		s.Last, s.Used = &b.Backup, b.Used
	}
	switch op := h.operations[operation.TransferName(s.Claim)]; {
	case op.Active():
		s.Operation = string(op.Kind)
		if op.Progress != "" {
			s.Operation += ": " + op.Progress
		}
	case op.Kind == operation.Import: // its command has reported an error, and the volume is as before
	case op.Error != "" && h.now.Sub(op.Finished) < operation.KeepFinished && op.Error != operation.ErrCanceled.Error():
		s.Failed = fmt.Sprintf("the %s failed: %s", op.Kind, op.Error)
	}
	if !s.Excluded {
		s.NoRoom = h.noRoom(v)
		s.Unprotected = h.unprotected(v)
	}
	return s
}

// unprotected returns why a volume has no recent backup: the last attempt failed, its repository is
// damaged, or two scheduled snapshots have passed.
func (h history) unprotected(v volumes.Volume) string {
	last, found := h.newest[v.PV.Name]
	since := v.Claim.CreationTimestamp.Time
	if found && !h.fromWrongClock(last.Time) {
		since = last.Time
	}
	for _, set := range slices.Backward(h.sets) {
		i := slices.IndexFunc(set.Lacking, func(l volumes.Lack) bool { return l.Claim == v.Name() && !l.NoRoom })
		if i >= 0 && set.Finished.After(since) && !h.fromWrongClock(set.Finished) {
			return fmt.Sprintf("snapshot %s lacks it: %s", set.Name, set.Lacking[i].Reason)
		}
	}
	if last.Repository.Missing() {
		return "its repository is missing from " + last.Repository.Location.Path
	}
	if last.Repository.Problem != "" {
		return "its repository is damaged: " + last.Repository.Problem
	}
	if noRoom := h.noRoom(v); noRoom != "" {
		return h.staleWithoutRoom(found, since, noRoom)
	}
	schedule, err := cron.ParseStandard(h.config.Schedule)
	if err != nil || !h.config.Volumes || h.config.Disable || h.begun.IsZero() {
		return ""
	}
	if h.begun.After(since) && !h.fromWrongClock(h.begun) {
		since = h.begun
	}
	if h.now.Before(schedule.Next(schedule.Next(since)).Add(time.Duration(h.config.Jitter))) {
		return ""
	}
	if !found {
		return "it was never backed up"
	}
	return "its last backup is from " + last.Time.UTC().Format(time.RFC3339)
}

// fromWrongClock reports whether a result has a date in the future, with which it would hide all later ones.
func (h history) fromWrongClock(t time.Time) bool { return t.After(h.now.Add(time.Hour)) }

// Static reports whether the volume is a static one that kelp backs up, and returns its path.
func (s Status) Static() (path string, ok bool) {
	return s.directory, volumedir.IsStaticName(s.directory)
}

// usedElsewhere returns which pod writes to a static volume on another node than the one that is backed
// up, or "". A host path without an affinity is a separate directory on each node.
func (c Lister) usedElsewhere(ctx context.Context, v volumes.Volume) (string, error) {
	if !volumedir.IsIncluded(v.PV) || volumes.HostOf(v.PV) == v.Node() || !v.Wanted() {
		return "", nil
	}
	pods, err := c.Kube.CoreV1().Pods(v.Claim.Namespace).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return "", fmt.Errorf("list pods: %w", err)
	}
	isClaim := func(used corev1.Volume) bool {
		return used.PersistentVolumeClaim != nil && used.PersistentVolumeClaim.ClaimName == v.Claim.Name
	}
	for _, p := range pods.Items {
		if p.Status.Phase == corev1.PodRunning && p.Spec.NodeName != v.Node() && slices.ContainsFunc(p.Spec.Volumes, isClaim) {
			return fmt.Sprintf("pod %s uses it on node %s, but %s of its PersistentVolume is %s: kelp kubectl annotate pv %s --overwrite %[3]s=%[2]s",
				p.Name, p.Spec.NodeName, volumedir.StaticAnnotation, v.Node(), v.PV.Name), nil
		}
	}
	return "", nil
}
