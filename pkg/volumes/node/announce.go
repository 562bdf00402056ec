package node

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// announce tells the leader where this node has its volumes, if it starts with any. They may have come
// with a copy of the data directory.
func (m Machine) announce(ctx context.Context) {
	if list, _ := volumedir.At(m.Paths.LocalStorage).List(); len(list) == 0 {
		return
	}
	_ = poll.Retry(ctx, "", poll.Backoff{Min: time.Second, Max: time.Minute}, m.announceDir) // ends with ctx
}

func (m Machine) announceDir(ctx context.Context) error {
	client, err := m.API()
	if err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %q}}}`, volumedir.DirAnnotation, m.Paths.LocalStorage)
	if _, err := client.CoreV1().Nodes().Patch(ctx, m.Name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return fmt.Errorf("annotate node with its storage directory: %w", err)
	}
	return nil
}
