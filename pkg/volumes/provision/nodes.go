package provision

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// nodes creates and removes volumes on nodes.
type nodes struct{ client *peer.Nodes }

// create creates a volume on a node and returns its path. With others, the node first checks that the
// disk of its other volumes is there.
func (n *nodes) create(ctx context.Context, node, volume string, others bool) (string, error) {
	path, err := n.client.Do(ctx, http.MethodPut, pathAt(node, volume)+"?"+url.Values{othersQuery: {strconv.FormatBool(others)}}.Encode())
	if err != nil {
		return "", fmt.Errorf("create volume on node %s: %w", node, err)
	}
	if !volumedir.IsPathOf(path, volume) {
		return "", fmt.Errorf("create volume on node %s: node returned invalid path %q", node, path)
	}
	return path, nil
}

// remove moves a volume to the trash of its node.
func (n *nodes) remove(ctx context.Context, node, volume, path string, origin volumedir.Origin) error {
	text, err := json.Marshal(origin)
	if err != nil {
		return err
	}
	query := url.Values{pathQuery: {path}, originQuery: {string(text)}}
	if _, err := n.client.Do(ctx, http.MethodDelete, pathAt(node, volume)+"?"+query.Encode()); err != nil {
		return fmt.Errorf("remove volume on node %s: %w", node, err)
	}
	return nil
}

func pathAt(node, volume string) string {
	return ServerPath + url.PathEscape(node) + "/" + url.PathEscape(volume)
}
