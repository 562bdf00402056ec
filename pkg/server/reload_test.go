package server

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestEveryLiveSettingHasAnApplier(t *testing.T) {
	t.Parallel()
	applied := map[string]bool{}
	for _, a := range appliers(testSubsystems(t, testConfig(t))) {
		if a.Name == "" || len(a.Settings) == 0 || a.Apply == nil {
			t.Errorf("applier %+v is incomplete", a)
		}
		for _, s := range a.Settings {
			applied[s] = true
		}
	}
	for _, f := range config.Fields() {
		live := f.Change == config.Live
		switch {
		case live && !applied[f.Path]:
			t.Errorf("%s is tagged live, but has no applier: add one, or tag it restart", f.Path)
		case !live && applied[f.Path]:
			t.Errorf("%s has an applier, but is tagged %s", f.Path, f.Change)
		}
		delete(applied, f.Path)
	}
	for s := range applied {
		t.Errorf("there is an applier for %s, which is not a setting", s)
	}
}

func TestSwitchFollowsItsSetting(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	sys := &subsystems{options: options{config: cfg}}
	s := sys.newSwitch("servicelb", "components.disable", func(c config.Config) bool { return !c.Disabled("servicelb") })
	a := sys.switches[0]
	cfg.Components.Disable = []string{"servicelb"}
	if err := a.Apply(t.Context(), cfg); err != nil || s.On() {
		t.Errorf("servicelb is disabled, but its switch is on: %v", err)
	}
	cfg.Components.Disable = nil
	if err := a.Apply(t.Context(), cfg); err != nil || !s.On() {
		t.Errorf("servicelb is enabled, but its switch is off: %v", err)
	}
}
