package failover

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// CheckProbes returns an error if too few servers could see a node die. It asks them only while the probes
// of this server get no answers.
func (c Controller) CheckProbes(ctx context.Context) error {
	if c.Witness.CheckAnswers() == nil {
		return nil
	}
	config, err := kubeclient.Config(c.Kubeconfig)
	if err != nil {
		return err
	}
	servers, err := peer.ForConfig(config)
	if err != nil {
		return err
	}
	defer utilnet.CloseIdleConnectionsFor(servers.HTTP.Transport)
	all, err := c.Witness.askServers(ctx, servers)
	if err != nil {
		return fmt.Errorf("could not check the probes of the servers: %w", err)
	}
	if all.checkVoters() != nil {
		return errors.New("too few servers get answers to their probes, so they would not see a node die")
	}
	return nil
}

// CheckMostRemain returns an error if the loss of one more node would count as an outage of the cluster,
// during which the Controller does nothing.
func CheckMostRemain(nodes map[string]*corev1.Node, lost string) error {
	remaining := 0
	for name, n := range nodes {
		if name != lost && readiness(n) != corev1.ConditionUnknown {
			remaining++
		}
	}
	if 2*remaining < len(nodes) {
		return fmt.Errorf("without %s, most nodes would be unreachable, and then nothing fails over", lost)
	}
	return nil
}
