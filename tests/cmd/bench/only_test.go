package main

import "testing"

func TestOnlySelectsSystemsAndSteps(t *testing.T) {
	t.Parallel()
	for only, want := range map[string]options{
		allSystems:            {systems: allSystems, steps: allSteps},
		"targets":             {systems: targetParts, steps: allSteps},
		"idle,reboot,volumes": {systems: "reboot,kelp-sqlite", steps: "idle,volumes"},
		"kelp-etcd,restart":   {systems: "kelp-etcd", steps: "restart,pods"},
	} {
		if got, err := (options{systems: only, steps: allSteps}).selected(); got != want || err != nil {
			t.Errorf("%s selects %+v, %v", only, got, err)
		}
	}
	if _, err := (options{systems: "reboot,disk"}).selected(); err == nil {
		t.Error("an unknown part is accepted")
	}
}
