package kubelet

import (
	"errors"
	"os"
	"syscall"
)

// HasStaticPods reports whether the kubelet has pods to run that need no API.
func (k *Kubelet) HasStaticPods() bool {
	dropIns, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return false
	}
	server, _, err := Server(k.cfg, k.in, dropIns)
	if err != nil {
		return false
	}
	files, err := os.ReadDir(server.StaticPodPath)
	return len(files) > 0 || errors.Is(err, syscall.ENOTDIR) || server.StaticPodURL != ""
}
