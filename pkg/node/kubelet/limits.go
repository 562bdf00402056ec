package kubelet

import (
	"errors"
	"fmt"
	"os"

	"github.com/kelp-project/kelp/pkg/config"
)

// CheckPods returns an error for settings with which the kubelet starts, but pods do not.
func (k *Kubelet) CheckPods() error {
	dropIns, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return err
	}
	server, _, err := Server(k.cfg, k.in, dropIns)
	if err != nil {
		return err
	}
	problems := []error{checkMaxPods(k.cfg, int(server.MaxPods))}
	file := server.ResolverConfig
	if file != "" && file != k.in.ResolvConf {
		if _, err := os.Stat(file); err != nil {
			problems = append(problems, fmt.Errorf("resolv-conf of the kubelet: %w", err))
		}
	}
	return errors.Join(problems...)
}

// defaultMaxPods is upstream's. With a smaller pod CIDR, it is no mistake of the user.
const defaultMaxPods = 110

func checkMaxPods(cfg config.Config, maxPods int) error {
	if cfg.Network.Backend == config.BackendNone || maxPods == defaultMaxPods {
		return nil
	}
	for _, cidr := range cfg.Network.ClusterCIDRs {
		mask, err := cfg.NodeMask(cidr)
		if err != nil {
			continue // the controller-manager's parser reports it
		}
		const reserved = 3 // the addresses of the network, the gateway and the broadcast
		hostBits := min(max(cidr.Addr().BitLen()-mask, 2), 30)
		if addresses := 1<<hostBits - reserved; maxPods > addresses {
			return fmt.Errorf("max-pods of the kubelet is %d, but a node has %d addresses for pods in its /%d: lower it, or set node-cidr-mask-size in args.controllerManager before nodes join", maxPods, addresses, mask)
		}
	}
	return nil
}
