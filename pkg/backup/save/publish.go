package save

import (
	"context"
	"os"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// publishTimeout limits the delay of a command whose API server does not respond.
const publishTimeout = 3 * time.Second

// Publish creates the object of a new snapshot in the server's directory, so that kelp status shows it at once.
// If that fails, the server creates it when it next lists the directory.
func Publish(ctx context.Context, from Source, e store.Entry) {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	all, err := kubeclient.Connect(from.kubeconfig(), manager)
	if err == nil {
		c := apiClient{dynamic: all.Dynamic, node: from.Node}
		err = c.apply(ctx, e)
	}
	if err != nil {
		log.G(ctx).WithError(err).Debug("failed to create snapshot object")
	}
}

// lastChange returns a text that changes with each file that comes or goes. A published snapshot that is deleted
// between two lists of the directory leaves no other trace.
func lastChange(ctx context.Context, dir store.Dir) string {
	r := disk.Request{Dir: string(dir), Operation: "stat", Limit: disk.Patience}
	info, err := disk.Ask(ctx, r, func() (os.FileInfo, error) { return os.Stat(r.Dir) })
	if err != nil {
		return ""
	}
	return info.ModTime().String()
}
