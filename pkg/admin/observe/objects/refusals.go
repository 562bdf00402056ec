package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
)

// OwnServer returns a client for kelp's endpoints on the API server that c uses.
func (c Client) OwnServer() (peer.Client, error) { return peer.ForConfig(c.config) }

// ListRejections asks a node which connections its NetworkPolicies have rejected.
type ListRejections func(ctx context.Context, node string) ([]rejections.Rejection, error)

// RejectionLister returns a function that works only on a server.
func (c Client) RejectionLister(nodes []corev1.Node, port int) (ListRejections, error) {
	client, err := c.nodesClient(nodes, port)
	return func(ctx context.Context, node string) (found []rejections.Rejection, err error) {
		text, err := client.Do(ctx, http.MethodGet, rejections.ServerPath+url.PathEscape(node)+"/")
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(text), &found); err != nil {
			return nil, fmt.Errorf("decode rejected connections: %w", err)
		}
		return found, nil
	}, err
}
