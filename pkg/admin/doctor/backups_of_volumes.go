package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// Volumes are the local volumes of the cluster, with their sizes and backups.
type Volumes struct {
	List   []volumes.Status
	Restic map[string]string // why a node cannot run restic
	Unused []copies.Copy     // that can have writes which the volumes lack
	Err    string
}

func observeVolumes(ctx context.Context, cfg config.Config, all []corev1.PersistentVolume) (v Volumes) {
	if len(all) == 0 {
		return v
	}
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()
	cluster, err := volumes.Open(cfg)
	if err == nil {
		defer cluster.Close()
		v.List, err = cluster.List(ctx, cfg.Snapshots)
	}
	if err != nil {
		return Volumes{Err: err.Error()}
	}
	var searching sync.WaitGroup
	searching.Go(func() { v.Unused, _ = cluster.UnusedCopies(ctx) }) // other checks report nodes and the API
	v.Restic = cluster.Measure(ctx, v.List)
	searching.Wait()
	return v
}

// checkVolumeBackups reports volumes that are lost, have no recent backup, or have outgrown their claim.
func checkVolumeBackups(e Evidence) (list []Finding) {
	if e.Volumes.Err != "" {
		return []Finding{unknown(subjectVolumes, "the sizes and backups of volumes were not checked: "+e.Volumes.Err)}
	}
	for _, node := range slices.Sorted(maps.Keys(e.Volumes.Restic)) {
		if slices.ContainsFunc(e.Volumes.List, func(s volumes.Status) bool {
			return s.Node == node && !s.Excluded && (e.Config.Snapshots.Volumes || s.Unprotected != "" || s.Operation != "")
		}) {
			list = append(list, problem(subjectVolumes, "node "+node+" cannot back up or restore its volumes", e.Volumes.Restic[node], on(node, restic.InstallHint)))
		}
	}
	backsUp := e.Config.Snapshots.Volumes || slices.ContainsFunc(e.Volumes.List, func(s volumes.Status) bool { return s.Last != nil })
	for _, s := range e.Volumes.List {
		if backsUp && s.Omitted != "" && !s.Excluded {
			namespace, claim, _ := strings.Cut(s.Claim, "/")
			list = append(list, warning(subjectVolumes, "PersistentVolumeClaim "+s.Claim+" is not backed up", s.Omitted,
				"if it needs no backup by kelp: "+command("kelp", "kubectl", "-n", namespace, "annotate", "pvc", claim, "backup.kelp.io/exclude=true")))
		}
		list = append(list, checkVolume(s)...)
	}
	for _, c := range e.Volumes.Unused {
		if c.Kind == copies.Trash { // checkStorage reports directories
			list = append(list, unusedEntry(c))
		}
	}
	return list
}

func checkVolume(s volumes.Status) (list []Finding) {
	name := "the volume of PersistentVolumeClaim " + s.Claim
	_, static := s.Static() // checkStorage reports the others if they are missing
	switch {
	case s.Operation != "":
		list = append(list, warning(subjectVolumes, name+" is being restored or moved", s.Operation, "to cancel that: "+command("kelp", "volume", "cancel", s.Claim)))
	case s.Lost:
		list = append(list, checkLostVolume(name, s))
	case static && s.Missing != "":
		list = append(list, warning(subjectVolumes, name+" cannot be backed up on node "+s.Node, s.Missing,
			"if it has lost its data, mount its disk, or: "+command("kelp", "volume", "restore", s.Claim)))
	case s.Unprotected != "":
		list = append(list, warning(subjectVolumes, name+" has no recent backup", s.Unprotected, "correct the cause, then: "+command("kelp", "volume", "backup", s.Claim)))
	}
	if h := s.Hidden; h != nil {
		list = append(list, problem(subjectVolumes, "data of PersistentVolumeClaim "+s.Claim+" does not reach its volume", h.Cause(), h.Remedy()))
	}
	if s.FreezeFailed() {
		list = append(list, warning(subjectVolumes, "the last backup of "+name+" is not consistent", s.Last.NotConsistent,
			"correct the cause, then: "+command("kelp", "volume", "backup", s.Claim),
			`or accept such backups: give its pods the annotation backup.kelp.io/freeze: "false"`))
	}
	if s.Oversized() {
		list = append(list, warning(subjectVolumes, name+" is larger than requested",
			fmt.Sprintf("it uses %s on node %s, and the claim requests %s", printable.Quantity(s.Used), s.Node, printable.Quantity(s.Requested)),
			"the size is not enforced: delete data, or check that the node's disk has room and raise the request"))
	}
	return list
}

// checkLostVolume reports a volume whose node has left the cluster. It offers to delete the claim only if
// a search has found no copy.
func checkLostVolume(name string, s volumes.Status) Finding {
	text := name + " is on node " + s.Node + ", which has left the cluster"
	switch {
	case s.Newest != nil:
		return problem(subjectVolumes, text, s.Failed, "restore it on another node from "+s.Newest.String()+": kelp volume restore --lost")
	case s.Last != nil:
		return problem(subjectVolumes, text, s.Failed, "restore it on another node: kelp volume restore --lost")
	}
	f := warning(subjectVolumes, text, "it has no backup", "join a machine with that name and the volume's directory")
	if s.Searched {
		namespace, claim, _ := strings.Cut(s.Claim, "/")
		f.Next = append(f.Next, deleting("or delete the claim, and continue without its data", command("kelp", "kubectl", "-n", namespace, "delete", "pvc", claim)))
	}
	return f
}
