package kubelet

import (
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

func thresholdsWith(t *testing.T, dropIn string, args ...string) []disk.Threshold {
	t.Helper()
	cfg := single()
	cfg.Args.Kubelet = args
	server, _, err := Server(cfg, inputs(), []DropIn{{Path: "10-disk.conf", Data: []byte(head + dropIn)}})
	if err != nil {
		t.Fatal(err)
	}
	thresholds, err := diskThresholds(server, cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	return thresholds
}

func TestDiskReserveIsAboveDefaultThresholds(t *testing.T) {
	t.Parallel()
	thresholds := thresholdsWith(t, "")
	if len(thresholds) != 4 {
		t.Fatalf("the thresholds are %+v, want those for the space and the inodes of nodefs and imagefs", thresholds)
	}
	for _, total := range []int64{1 << 30, 1 << 44} {
		reserve := disk.Space{Total: total}.Reserve()
		for _, threshold := range thresholds {
			if reserve <= max(threshold.Bytes, int64(threshold.Fraction*float64(total))) {
				t.Errorf("a reserve of %d of %d bytes is not above %+v", reserve, total, threshold)
			}
		}
	}
}

func TestDiskReserveKnowsThresholdsOfUser(t *testing.T) {
	t.Parallel()
	soft := "evictionSoft: {imagefs.available: 25%}\nevictionSoftGracePeriod: {imagefs.available: 1m}\n"
	got := thresholdsWith(t, soft, "eviction-hard=nodefs.available<10Gi,memory.available<1Gi")
	paths := single().Paths()
	want := []disk.Threshold{{Dir: paths.KubeletRoot, Bytes: 10 << 30}, {Dir: paths.ContainerdRoot, Fraction: 0.25}}
	if !slices.Equal(got, want) {
		t.Errorf("the thresholds are %+v, want %+v", got, want)
	}
}
