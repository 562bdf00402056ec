package status

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

func getUpdates(ctx context.Context, cfg config.Config) updates.Summary {
	documents := state.Open(cfg)
	defer documents.Close()
	stored, _ := updates.Read(ctx, documents) // another line reports the datastore
	return stored.Summary
}

func (c Cluster) printUpdates(t printable.Table, now time.Time) {
	label := "updates"
	for _, line := range c.Updates.Lines(now) {
		t.Row(label, line)
		label = ""
	}
}

// seenByGate returns what the gate has last seen, unless the message of a failure says that.
func seenByGate(u apis.Upgrade) string {
	if u.Status.Gate == nil || u.Status.Phase == apis.Failed || u.Status.TakeBack != nil {
		return ""
	}
	return u.Status.Gate.Message
}

func printGate(t printable.Table, seen string) {
	if seen != "" {
		t.Row("", "at its last check: "+seen)
	}
}
