package kubelet

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kelp-project/kelp/pkg/node/filelimits"
)

// Logs returns the settings for the logs of containers, with the user's drop-ins and arguments. The
// kubelet need not run.
func (k *Kubelet) Logs() (filelimits.Logs, error) {
	dropIns, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return filelimits.Logs{}, err
	}
	server, _, err := Server(k.cfg, k.in, dropIns)
	if err != nil {
		return filelimits.Logs{}, err
	}
	size, err := resource.ParseQuantity(server.ContainerLogMaxSize)
	if err != nil {
		return filelimits.Logs{}, fmt.Errorf("parse containerLogMaxSize: %w", err)
	}
	return filelimits.Logs{Dir: server.PodLogsDir, MaxSize: size.Value(), MaxFiles: int64(server.ContainerLogMaxFiles)}, nil
}
