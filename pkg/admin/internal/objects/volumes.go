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

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// VolumeLister returns a function that asks a node for its volumes. It works only on a server. The
// requests go through the servers among the nodes, which have the same API port as this one.
func (c Client) VolumeLister(nodes []corev1.Node, port int) (func(ctx context.Context, node string) (volumedir.Inventory, error), error) {
	var servers []string
	for i := range nodes {
		n := &nodes[i]
		if IsServer(n) && nodefacts.Ready(n) {
			servers = append(servers, net.JoinHostPort(InternalIP(n), strconv.Itoa(port)))
		}
	}
	client, err := peer.NewNodes(c.config, func(context.Context) ([]string, error) { return servers, nil })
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
