package main

import "testing"

func TestPeakCountsOnlyDaemonsAndEachOfThemOnce(t *testing.T) {
	t.Parallel()
	const samples = `
500 /proc/9/cgroup:0::/system.slice/kelp.service kelp
500 /proc/10/cgroup:0::/system.slice/kelp.service kelp
300 /proc/11/cgroup:0::/system.slice/kelp.service containerd-shim
300 /proc/2/cgroup:0::/system.slice/systemd-journald.service systemd-journal

600 /proc/9/cgroup:0::/system.slice/kelp.service kelp
20 /proc/10/cgroup:0::/system.slice/kelp.service nft

400 /proc/9/cgroup:0::/system.slice/kelp.service kelp
`
	m := &subject{system: kelp{}}
	if pages, err := m.mostPages(samples); pages != 620 || err != nil {
		t.Errorf("the peak is %d pages, want 620: %v", pages, err)
	}
}
