package kubelet

import "testing"

func TestShutdownSettingsOfTheUserReplaceTheDefaults(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"maxPods: 50":              true,
		"shutdownGracePeriod: 0s":  false,
		"shutdownGracePeriod: 10s": false,
		"shutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 20}]": false,
	} {
		dropIns := []DropIn{{Path: "x.conf", Data: []byte(head + text)}}
		server, _, err := Server(single(), inputs(), dropIns)
		if err != nil || usesDefaultShutdown(server, dropIns) != want {
			t.Errorf("%s: want defaults %t (%v)", text, want, err)
		}
	}
}
