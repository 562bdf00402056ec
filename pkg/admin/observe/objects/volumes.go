package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/podsockets"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// nodesClient returns a client for the paths that servers forward to nodes. It works only on a server. The
// requests go through the servers among the nodes, which have the same API port as this one.
func (c Client) nodesClient(nodes []corev1.Node, port int) (*peer.Nodes, error) {
	var servers []string
	for i := range nodes {
		n := &nodes[i]
		if IsServer(n) && nodefacts.Ready(n) {
			servers = append(servers, net.JoinHostPort(InternalIP(n), strconv.Itoa(port)))
		}
	}
	return peer.NewNodes(c.config, func(context.Context) ([]string, error) { return servers, nil })
}

// VolumeLister returns a function that asks a node for its volumes. It works only on a server.
func (c Client) VolumeLister(nodes []corev1.Node, port int) (func(ctx context.Context, node string) (volumedir.Inventory, error), error) {
	client, err := c.nodesClient(nodes, port)
	return func(ctx context.Context, node string) (found volumedir.Inventory, err error) {
		text, err := client.Do(ctx, http.MethodGet, volumedir.ServerPath+url.PathEscape(node)+"/")
		if err != nil {
			return found, err
		}
		if err := json.Unmarshal([]byte(text), &found); err != nil {
			return found, fmt.Errorf("decode volumes: %w", err)
		}
		return found, nil
	}, err
}

// ListSockets asks a node on which sockets some of its pods listen.
type ListSockets func(ctx context.Context, node string, pods []types.UID) (map[types.UID]podsockets.Listening, error)

// SocketLister returns a function that works only on a server.
func (c Client) SocketLister(nodes []corev1.Node, port int) (ListSockets, error) {
	client, err := c.nodesClient(nodes, port)
	return func(ctx context.Context, node string, pods []types.UID) (found map[types.UID]podsockets.Listening, err error) {
		request, _ := json.Marshal(pods) // never fails for strings
		text, err := client.Send(ctx, http.MethodPost, podsockets.ServerPath+url.PathEscape(node)+"/", request)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(text), &found); err != nil {
			return nil, fmt.Errorf("decode sockets: %w", err)
		}
		return found, nil
	}, err
}
