package main

import "testing"

func TestOnlySelectsParts(t *testing.T) {
	t.Parallel()
	for only, want := range map[string]string{
		"":                namesOf(parts),
		"targets":         "target-reboot,target-idle,target-daily,target-backup",
		"standby,history": "standby,history",
	} {
		if got, err := selectParts(only); namesOf(got) != want || err != nil {
			t.Errorf("%q selects %s, %v", only, namesOf(got), err)
		}
	}
	if _, err := selectParts("standby,disk"); err == nil {
		t.Error("an unknown part is accepted")
	}
}
