package alerts

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

const (
	requestTimeout   = 20 * time.Second
	alertmanagerPath = "/api/v2/alerts"
	// discord is a format that only the URL chooses.
	discord config.AlertFormat = "discord"
)

var discordPath = regexp.MustCompile(`^/api(/v\d+)?/webhooks/\d+/[^/]+/?$`)

// receiver is a webhook. The zero value is none.
type receiver struct {
	url    string
	format config.AlertFormat
}

func newReceiver(settings config.Alerts) receiver {
	u, err := url.Parse(settings.Webhook)
	if err != nil || settings.Webhook == "" { // the configuration has no invalid URLs
		return receiver{}
	}
	r := receiver{settings.Webhook, settings.Format}
	if r.format == config.AlertAuto || r.format == "" {
		r.format = formatOf(u)
	}
	if r.format == config.AlertAlertmanager && strings.Trim(u.Path, "/") == "" {
		r.url = u.JoinPath(alertmanagerPath).String()
	}
	return r
}

func formatOf(u *url.URL) config.AlertFormat {
	switch {
	case strings.HasSuffix(u.Path, alertmanagerPath), u.Port() == "9093":
		return config.AlertAlertmanager
	case discordPath.MatchString(u.Path):
		return discord
	case u.Hostname() == "hooks.slack.com", strings.Contains(u.Path, "/hooks/"), strings.HasSuffix(u.Path, "/slack"):
		return config.AlertSlack
	}
	return config.AlertText
}

// id tells a receiver from the previous one. It is too short to confirm a guess of the URL.
func (r receiver) id() string {
	sum := sha256.Sum256([]byte(string(r.format) + r.url))
	return fmt.Sprintf("%x", sum[:2])
}

// client follows no redirects: they turn a POST into a GET without the message, and pass the URL on.
var client = &http.Client{
	Timeout:       requestTimeout,
	Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// request posts a message, or sends a GET for an empty one. Its errors quote neither the URL, whose
// host name can be the secret, nor the response, which can repeat the URL.
func request(ctx context.Context, address string, m message) error {
	method := http.MethodPost
	if m.body == nil {
		method = http.MethodGet
	}
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(m.body))
	if err != nil {
		return errors.New("the URL is invalid")
	}
	maps.Copy(req.Header, m.header)
	req.Header.Set("User-Agent", "kelp")
	response, err := client.Do(req)
	if err != nil {
		return withoutURL(err)
	}
	defer response.Body.Close()
	if code := response.StatusCode; code >= http.StatusMultipleChoices {
		return fmt.Errorf("the receiver responded with status %d %s", code, http.StatusText(code))
	}
	return nil
}

func withoutURL(err error) error {
	var errno syscall.Errno
	switch {
	case errors.As(err, new(*net.DNSError)):
		return errors.New("cannot resolve the host name of the receiver")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return errors.New("the certificate of the receiver is not trusted, has expired, or is for another name")
	case errors.Is(err, http.ErrSchemeMismatch):
		return http.ErrSchemeMismatch
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the receiver did not respond within %s", requestTimeout)
	case errors.As(err, &errno):
		return fmt.Errorf("connect to the receiver: %w", errno)
	}
	return errors.New("the receiver or the proxy sent no valid response")
}
