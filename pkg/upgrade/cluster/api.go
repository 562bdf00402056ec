package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
)

// ended returns the status with a final state, unless it has one.
func ended(n apis.UpgradeNode, state, message string, at time.Time) apis.UpgradeNode {
	if !n.Over() {
		n.State, n.Message, n.Ended = state, message, &metav1.Time{Time: at}
	}
	return n
}

// checksumOf returns the SHA-256 that the program for an architecture must have, empty if the
// Upgrade has none.
func checksumOf(s apis.UpgradeSpec, arch string) (string, error) {
	if len(s.Checksums) == 0 {
		return s.SHA256, nil
	}
	sum, ok := s.Checksums[arch]
	if !ok {
		return "", fmt.Errorf("the upgrade has no checksum for architecture %s: set spec.checksums.%s", arch, arch)
	}
	return sum, nil
}

// timeoutOf returns how long a start may take.
func timeoutOf(u apis.Upgrade) time.Duration {
	if u.Spec.Action != "" {
		return durationOr(u.Spec.Timeout, DefaultRestartTimeout)
	}
	return durationOr(u.Spec.Timeout, machine.DefaultTimeout)
}

// drainTimeoutOf returns how long the drain of a node may take.
func drainTimeoutOf(u apis.Upgrade) time.Duration {
	return durationOr(u.Spec.DrainTimeout, DefaultDrainTimeout)
}

func durationOr(text string, fallback time.Duration) time.Duration {
	if d, err := time.ParseDuration(text); err == nil && d > 0 {
		return d
	}
	return fallback
}

// list returns all Upgrades, the oldest first.
func list(ctx context.Context, client dynamic.Interface) (all []apis.Upgrade, version string, err error) {
	found, err := client.Resource(apis.Upgrades).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, "", fmt.Errorf("list upgrades: %w", err)
	}
	if all, err = apis.DecodeAll[apis.Upgrade](found.Items); err != nil {
		return nil, "", err
	}
	slices.SortFunc(all, func(a, b apis.Upgrade) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
	})
	return all, found.GetResourceVersion(), nil
}

// activeUpgrade returns the oldest Upgrade that has not ended.
func activeUpgrade(all []apis.Upgrade) (apis.Upgrade, bool) {
	i := slices.IndexFunc(all, func(u apis.Upgrade) bool { return !u.Finished() })
	if i < 0 {
		return apis.Upgrade{}, false
	}
	return all[i], true
}
