package config

import (
	"os"
	"slices"
	"testing"
)

func loadSnapshots(t *testing.T, settings string) (Config, Origins) {
	t.Helper()
	cfg, origins, err := Load(LoadOptions{File: os.DevNull, Replacement: &Text{Name: "own", Data: []byte("snapshots: {" + settings + "}")}})
	if err != nil {
		t.Fatal(err)
	}
	return cfg, origins
}

// format7 returns the settings of a cluster as format 7 stores them.
func format7(volumes, keepDaily, retain string) map[string][]string {
	return map[string][]string{"snapshots.volumes": {volumes}, "snapshots.keepDaily": {keepDaily}, "snapshots.retain": {retain}}
}

func TestFormerDefaultsGiveWayUnlessAPersonChoseThem(t *testing.T) {
	t.Parallel()
	shared := func(settings string) map[string][]string {
		cfg, _ := loadSnapshots(t, settings)
		return cfg.ClusterSettings()
	}
	all := Explicit{Volumes: true, KeepDaily: true, Retain: true}
	for name, c := range map[string]struct {
		cluster   map[string][]string
		own       string
		volumes   bool
		keepDaily int
		explicit  Explicit
	}{
		"defaults":                       {cluster: shared(""), volumes: true, keepDaily: 14},
		"defaults that a person has set": {cluster: shared("volumes: true, keepDaily: 14, retain: 20"), volumes: true, keepDaily: 14, explicit: all},
		"former defaults that are set":   {cluster: shared("volumes: false, keepDaily: 0, retain: 5"), explicit: all},
		"defaults of format 7":           {cluster: format7("false", "0", "20"), volumes: true, keepDaily: 14},
		"choices in format 7":            {cluster: format7("true", "14", "5"), volumes: true, keepDaily: 14, explicit: all},
		"format 7, and set here":         {cluster: format7("false", "0", "20"), own: "volumes: false, keepDaily: 0, retain: 20", explicit: all},
		"format 7, and turned on here":   {cluster: format7("false", "0", "20"), own: "volumes: true", volumes: true, keepDaily: 14, explicit: Explicit{Volumes: true}},
		"first server has the default":   {cluster: shared(""), own: "volumes: false, keepDaily: 0", volumes: true, keepDaily: 14},
	} {
		own, origins := loadSnapshots(t, c.own)
		got, err := own.WithClusterSettings(c.cluster, origins)
		if err != nil || got.Snapshots.Volumes != c.volumes || got.Snapshots.KeepDaily != c.keepDaily || got.Explicit() != c.explicit {
			t.Errorf("%s: got %+v, explicit are %+v, error %v", name, got.Snapshots, got.Explicit(), err)
		}
		next, err := Default().WithClusterSettings(got.ClusterSettings(), nil)
		if err != nil || next.Snapshots != got.Snapshots || next.Explicit() != got.Explicit() {
			t.Errorf("%s: a machine that joins through this one gets %+v, %+v, %v", name, next.Snapshots, next.Explicit(), err)
		}
	}
}

func TestMachineCannotContradictAChoiceOrSetAnotherValue(t *testing.T) {
	t.Parallel()
	for own, cluster := range map[string]string{"volumes: false": "volumes: true", "volumes: true": "volumes: false", "keepDaily: 3": ""} {
		first, _ := loadSnapshots(t, cluster)
		cfg, origins := loadSnapshots(t, own)
		if _, err := cfg.WithClusterSettings(first.ClusterSettings(), origins); err == nil {
			t.Errorf("accepted %q in a cluster with %q", own, cluster)
		}
	}
}

func TestServerOfFormat7DoesNotReceiveNewDefaults(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"snapshots.volumes", "snapshots.keepDaily"} {
		if texts, found := Default().ClusterSettings()[path]; found {
			t.Errorf("the cluster's settings contain %s: %v", path, texts)
		}
	}
}

func TestSettingTheDefaultIsALiveChange(t *testing.T) {
	t.Parallel()
	set, origins := loadSnapshots(t, "volumes: true")
	changed := Settings(Diff(Default(), nil, set, origins))
	if !slices.Equal(changed, []string{"snapshots.volumes"}) {
		t.Fatalf("the changes are %v", changed)
	}
	if !Default().Merge(set, changed).Explicit().Volumes || set.Merge(Default(), changed).Explicit().Volumes {
		t.Error("a merge does not carry over whether the setting is explicit")
	}
}
