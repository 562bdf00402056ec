package labels

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// Path is the path on servers that accepts Settings with a node's client certificate.
const Path = "/v1-kelp/labels"

const (
	// maxResponse limits the size of a response in bytes.
	maxResponse = 64 << 10
	// retryInterval is the pause after a failed request.
	retryInterval = time.Second
	// rejectedInterval is the pause after a request that a server has not fulfilled completely.
	rejectedInterval = time.Minute
)

// Response is the response of a server.
type Response struct {
	// Conflicts are the taints that were not set, because the Node has others with the same key
	// and effect.
	Conflicts []string `json:"kept,omitempty"`
	Error     string   `json:"error,omitempty"` // why the request was rejected
}

// Client asks servers to set the labels and taints of this machine's Node.
type Client struct {
	kubeconfig string
	want       *latest.Value[Settings]
	changed    wakeup.Signal
}

// New returns a Client that uses the kubelet's kubeconfig.
func New(cfg config.Config, kubeconfig string) *Client {
	return &Client{kubeconfig: kubeconfig, want: latest.Of(settingsOf(cfg)), changed: wakeup.New()}
}

func settingsOf(cfg config.Config) Settings { return Settings{cfg.Node.Labels, cfg.Node.Taints} }

// Apply requests the labels and taints of another configuration. It does not wait until they are
// set.
func (c *Client) Apply(_ context.Context, cfg config.Config) error {
	c.want.Set(settingsOf(cfg))
	c.changed.Send()
	return nil
}

// Reapply requests the labels and taints again, for a Node that was registered again.
func (c *Client) Reapply() { c.changed.Send() }

// Run sends the labels and taints at the start and after each Apply, until ctx ends.
func (c *Client) Run(ctx context.Context) error {
	conf, err := kubeclient.Config(c.kubeconfig)
	if err != nil {
		return err
	}
	server, err := peer.ForConfig(conf)
	if err != nil {
		return err
	}
	server.Limit = maxResponse
	loop := poll.Loop{Changed: c.changed, Backoff: poll.Backoff{Min: retryInterval}, Warning: "failed to set node labels and taints"}
	logged := ""
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		ignored, err := c.send(ctx, server)
		if err != nil {
			return 0, err
		}
		if ignored == "" {
			health.Report(ctx, health.InputIgnored, nil)
			return 0, nil
		}
		if ignored != logged {
			log.G(ctx).WithField("reason", ignored).Warn("node labels or taints not set")
			logged = ignored
		}
		health.Report(ctx, health.InputIgnored, health.Ignored("a part of node.labels and node.taints", ignored, ""))
		return rejectedInterval, nil
	})
}

// send sends a request. It returns why the server has not set all labels and taints, or "".
func (c *Client) send(ctx context.Context, server peer.Client) (ignored string, err error) {
	want, _, _ := c.want.Peek()
	var response Response
	err = server.Call(ctx, http.MethodPost, Path, want, &response)
	status, responded := errors.AsType[*peer.StatusError](err)
	rejected := responded && status.Status == http.StatusBadRequest && json.Valid(status.Body)
	switch {
	case rejected:
		return "the server rejects them: " + err.Error(), nil
	case err != nil:
		return "", fmt.Errorf("send labels and taints: %w", err)
	case len(response.Conflicts) > 0:
		return "the node has other taints with the key and effect of " + strings.Join(response.Conflicts, ", ") + "; remove them with kubectl taint", nil
	}
	return "", nil
}
