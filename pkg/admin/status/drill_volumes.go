package status

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// recoveredVolumes returns each claim that has a volume.
func recoveredVolumes(ctx context.Context, cfg config.Config, kube kubernetes.Interface) (list []Recovered, err error) {
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	local, err := volumelist.For(cluster).List(ctx, cfg.Snapshots)
	if err != nil {
		return nil, err
	}
	claims, err := kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	storage := volumedir.At(cfg.Paths().LocalStorage)
	for _, claim := range claims.Items {
		if claim.Spec.VolumeName == "" {
			continue
		}
		name := claim.Namespace + "/" + claim.Name
		i := slices.IndexFunc(local, func(s volumelist.Status) bool { return s.Claim == name })
		if i < 0 || local[i].Omitted != "" {
			list = append(list, recovered("", name, "kelp does not back it up: see kelp volume list"))
			continue
		}
		onDisk, err := storage.In(local[i].NodePath).Inspect(volumedir.Name(local[i].Volume, claim.Namespace, claim.Name))
		if path, isStatic := local[i].Static(); isStatic {
			onDisk, _ = storage.InspectStatic(path) // its restore reports the error
		}
		if err != nil {
			return list, err
		}
		// The first start has not decided yet which volumes it restores.
		undecided := atomicfile.Exists(cfg.Paths().VolumeRecovery)
		list = append(list, recovered("", name, volumeFacts{local[i], onDisk, cfg.Node.Name, undecided}.problem()))
	}
	return list, nil
}

// volumeFacts are what the cluster and the disk of this machine say about a local volume.
type volumeFacts struct {
	status    volumelist.Status
	onDisk    volumedir.Volume
	node      string // this machine
	undecided bool
}

// problem returns why the volume is not back, or "".
func (f volumeFacts) problem() string {
	isHere := f.status.Node == f.node && f.onDisk.State == volumedir.Present && !f.onDisk.Held
	switch {
	case f.status.Operation != "":
		return f.status.Operation
	case f.status.Failed != "":
		return f.status.Failed
	case f.undecided && f.status.Last != nil:
		return "its restore has not started"
	case isHere:
		return ""
	case f.status.Last == nil:
		return "it has no backup"
	}
	return "its data is not on this machine"
}
