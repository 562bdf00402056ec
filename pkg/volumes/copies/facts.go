package copies

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Facts is what the cluster and its nodes have said about volumes.
type Facts struct {
	Now time.Time
	// Volumes are the PersistentVolumes that kelp can back up, by name. Claims has the UIDs of all claims.
	Volumes map[string]*corev1.PersistentVolume
	Claims  map[types.UID]bool
	// OtherVolumes has all other PersistentVolumes.
	OtherVolumes map[string]*corev1.PersistentVolume
	// ClaimsByName has all claims, by namespace/name.
	ClaimsByName map[string]*corev1.PersistentVolumeClaim
	// Accepted are the former volumes that a person has let go.
	Accepted []Acceptance
	// KeepDeleted is the setting volumes.keepDeleted.
	KeepDeleted time.Duration

	Repositories map[string]repository.Record
	// GoneServers have left the cluster with the repositories on their disks.
	GoneServers map[string]bool

	// Nodes has each node that was asked. Without them, List returns only backups.
	Nodes map[string]Node
	// Servers are trusted about each claim, because they have the keys of all backups.
	Servers map[string]bool
	// Homes has further nodes that have had a volume of each claim, from a snapshot or an operation.
	Homes map[string][]string
	// Lost are the nodes that are evicted or out of service. Fenced has the nodes from which a standby copy has
	// taken over each claim. No choice waits for either.
	Lost   map[string]bool
	Fenced map[string][]string

	Retention Retention
}

// Retention has the facts that only Fates needs.
type Retention struct {
	// Sets has the names of the snapshots that still exist, and Restoring the IDs of the backups that are being restored.
	Sets, Restoring map[string]bool
	// Excluded has the claims that are left out of backups. Transferring has the claims that are being restored or
	// moved, or were a moment ago, so that their PersistentVolumes may be missing only because they are re-created.
	Excluded, Transferring map[string]bool
	// Restored is when the cluster was last restored, if its review decides about the trash. Reviewed has the nodes
	// for which that review is done.
	Restored time.Time
	Reviewed map[string]bool
	// Skipped has the repositories whose volume the last snapshot in their directory lacks.
	Skipped map[string]bool
	// Unscanned has the repositories whose marks the restored cluster has not read yet.
	Unscanned map[string]bool
	// Surveys has the responses of the Witnesses, and Gone those that have left the cluster or are declared lost.
	Surveys map[string]Survey
	Gone    map[string]bool
	// KeepOn replaces KeepDeleted in the trash of the nodes that have named their own setting.
	KeepOn map[string]time.Duration
}

// Survey is what a node confirms about its volumes.
type Survey struct {
	standby.Survey
	// Arrivals says for each move or entry that Witnesses names whether this disk has got its data.
	Arrivals map[string]bool
}

// Node is the response of a node.
type Node struct {
	// Err is why it has not responded. Then the other fields are empty.
	Err      error
	Trash    []job.Deleted
	Standbys []job.Deleted
	Volumes  []volumedir.Volume
	// DiskAway is set if its disk is not mounted, so that these lists are incomplete.
	DiskAway bool
	// AwayDirs has the directories of its node paths that are out of reach.
	AwayDirs []string
	// Stamps has the histories of these directories, by the names of their PersistentVolumes.
	Stamps map[string]descent.Stamp
	// Strays describes its directories that no PersistentVolume leads to, by their names.
	Strays map[string]job.Tree
	// Disk is nil if the search has not asked for it.
	Disk *job.Disk
}
