package server

import (
	"github.com/kelp-project/kelp/pkg/admin/history/recorder"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/disks"
)

func newHistory(s *subsystems) *recorder.Recorder {
	return recorder.New(recorder.Options{
		Config: s.writingConfig, Alerts: s.alerts.sender, Tunnels: s.tunnels, Documents: s.documents, Meter: disks.NewMeter(s.writingConfig),
		Enabled: s.newSwitch(names.History, "history.disable", func(c config.Config) bool { return !c.History.Disable }),
	})
}
