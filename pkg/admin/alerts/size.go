package alerts

import (
	"net/url"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
)

// The largest bodies of requests, in bytes. A body has at least as many bytes as its text has characters.
const (
	maxDiscordBody      = 1950 // Discord rejects more than 2,000 characters
	maxSlackBody        = 3900 // Slack splits a text at about 4,000 characters, which breaks the code block
	maxTextBody         = 4000 // ntfy turns more than 4,096 bytes into an attachment
	maxAlertmanagerBody = 15_000
)

// accepts reports whether a message is small enough for the receiver.
func (r receiver) accepts(m message) bool { return len(m.body) <= r.maxBody() }

func (r receiver) maxBody() int {
	switch {
	case r.isDiscord():
		return maxDiscordBody
	case r.format == config.AlertSlack:
		return maxSlackBody
	case r.format == config.AlertAlertmanager:
		return maxAlertmanagerBody
	}
	return maxTextBody
}

// isDiscord is also true for the URLs at which Discord accepts the format of Slack.
func (r receiver) isDiscord() bool {
	u, err := url.Parse(r.url)
	if err != nil {
		return false
	}
	path := strings.TrimSuffix(u.Path, "/")
	return discordPath.MatchString(strings.TrimSuffix(path, "/slack"))
}
