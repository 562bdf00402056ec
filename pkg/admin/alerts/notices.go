package alerts

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

// HasHeartbeat reports whether somebody would notice that this cluster has fallen silent.
func (s *Sender) HasHeartbeat() bool {
	settings, _, _ := s.settings.Peek()
	return settings.Heartbeat != ""
}

// waitingNotices returns the messages about updates that have not arrived, the oldest first.
func (s *Sender) waitingNotices(ctx context.Context) []updates.Notice {
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	stored, _ := updates.Read(ctx, s.Documents) // the datastore reports its own problems
	return stored.Notices
}

// sendNotice sends one, and removes it. It is not repeated while only its removal fails, as on a full disk.
func (s *Sender) sendNotice(ctx context.Context, w *webhook, to receiver, n updates.Notice, now time.Time) {
	if n != w.noticed {
		w.send(ctx, to, to.noticeOfUpdate(s.Config.Node.Name, n, now), now)
	}
	if n != w.noticed && w.err != nil {
		return
	}
	w.noticed = n
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	_ = updates.Delivered(ctx, s.Documents, n) // otherwise the next pass does
}

func (r receiver) noticeOfUpdate(server string, n updates.Notice, now time.Time) message {
	if r.format == config.AlertAlertmanager {
		return r.message(server, []alert{{Code: health.Code(n.Code), Object: n.Subject, Severity: info, Cause: n.Text, Server: server, Started: now}}, now)
	}
	return r.notice(server, health.Code(n.Code), n.Text+"\n", now)
}
