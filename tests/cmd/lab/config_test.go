package main

import "testing"

func TestConfigurationLosesItsOuterBraces(t *testing.T) {
	for config, want := range map[string]string{
		"":                                  "",
		"{}":                                "",
		"log: {level: debug}":               "log: {level: debug}\n",
		"{log: {level: debug}, mode: 0640}": "log: {level: debug}\nmode: 0640\n",
	} {
		if got, err := withoutOuterBraces(config); err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", config, got, err, want)
		}
	}
	if _, err := withoutOuterBraces("{log:"); err == nil {
		t.Error("invalid YAML was accepted")
	}
}
