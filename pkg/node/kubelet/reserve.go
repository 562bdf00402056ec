package kubelet

import (
	"fmt"

	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/kubelet/eviction"
	evictionapi "k8s.io/kubernetes/pkg/kubelet/eviction/api"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// diskEviction is the default threshold for free disk space. kelp's reserve is above it.
var diskEviction = fmt.Sprintf("%d%%", disk.EvictionPercent)

// diskThresholds returns the hard and soft thresholds for free disk space and inodes, including the user's.
func diskThresholds(server *options.KubeletServer, paths config.Paths) ([]disk.Threshold, error) {
	all, err := eviction.ParseThresholdConfig(nil, server.EvictionHard, server.EvictionSoft, server.EvictionSoftGracePeriod, nil)
	if err != nil {
		return nil, fmt.Errorf("parse eviction thresholds: %w", err)
	}
	var thresholds []disk.Threshold
	for _, parsed := range all {
		t := disk.Threshold{Fraction: float64(parsed.Value.Percentage)}
		if parsed.Value.Quantity != nil {
			t.Bytes = parsed.Value.Quantity.Value()
		}
		t.Inodes = parsed.Signal == evictionapi.SignalNodeFsInodesFree || parsed.Signal == evictionapi.SignalImageFsInodesFree
		switch parsed.Signal {
		case evictionapi.SignalNodeFsAvailable, evictionapi.SignalNodeFsInodesFree:
			t.Dir = server.RootDirectory
		case evictionapi.SignalImageFsAvailable, evictionapi.SignalImageFsInodesFree:
			t.Dir = paths.ContainerdRoot
		default:
			continue
		}
		thresholds = append(thresholds, t)
	}
	return thresholds, nil
}

// raiseReserve keeps kelp's disk reserve above the thresholds of this kubelet.
func raiseReserve(server *options.KubeletServer, paths config.Paths) error {
	thresholds, err := diskThresholds(server, paths)
	if err != nil {
		return err
	}
	return disk.SetThresholds(paths.RunDir, thresholds)
}
