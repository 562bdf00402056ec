package machine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// oldestPeer is the oldest format beside which this version can run. It lacks the checks that protect
// the volumes on older machines. packaging/package/preinstall.sh has the number and the refusal, too.
const oldestPeer = 7

// stateFormatKey is the key of the document with the format of the cluster state.
const stateFormatKey = "/kelp/format"

// refusal returns the error for a cluster that is too old for an upgrade node by node.
func refusal(format string, args ...any) error {
	return hint.New(
		fmt.Sprintf("%s, but this version upgrades a running cluster only from format %d", fmt.Sprintf(format, args...), oldestPeer),
		"either upgrade all machines to kelp da8414d7 first; or run kelp-killall.sh on all machines, the leader last, "+
			"install this version on each without starting it, and then start the servers and the agents")
}

// CheckFormats returns an error if this version would run beside a machine that is too old for it. A start
// does not check that, because a cluster that was stopped as a whole can come from any format.
func (r Rehearsal) CheckFormats(ctx context.Context, cfg config.Config) error {
	return r.checkFormats(cfg, func(identity string) ([]corev1.Node, error) { return listNodes(ctx, cfg, identity) })
}

func (r Rehearsal) checkFormats(cfg config.Config, list func(identity string) ([]corev1.Node, error)) error {
	own, err := datadir.Format(cfg.Paths())
	if err != nil || own == datadir.Empty || own > oldestPeer {
		return err
	}
	isAgent := r.Role == "agent"
	// The pods of format 1 share a bridge, so even a single server must be stopped.
	if own == 1 || isAgent && own < oldestPeer {
		return refusal("this machine has format %d", own)
	}
	if isAgent {
		nodes, err := list(pki.Kubelet)
		if err != nil {
			return err
		}
		return checkNodeFormats(nodes, func(n *corev1.Node) bool { return metav1.HasLabel(n.ObjectMeta, labels.ControlPlane) })
	}
	stored, err := readCluster(cfg, r.Snapshot)
	switch {
	case err != nil || len(stored.others) == 0:
		return err
	case own < oldestPeer:
		return refusal("this machine has format %d", own)
	case stored.format < oldestPeer: // this also covers servers without a Node
		return refusal("the cluster state has format %d", stored.format)
	}
	nodes, err := list(pki.Kelp)
	if err != nil {
		return err
	}
	return checkNodeFormats(nodes, func(n *corev1.Node) bool { return slices.Contains(stored.others, n.Name) })
}

// checkNodeFormats returns an error if one of the selected nodes is too old.
func checkNodeFormats(nodes []corev1.Node, selected func(*corev1.Node) bool) error {
	var old []string
	for i := range nodes {
		if n := &nodes[i]; selected(n) && restartreport.FormatOf(n) < oldestPeer {
			old = append(old, n.Name)
		}
	}
	if len(old) == 0 {
		return nil
	}
	const most = 5 // an Upgrade shortens long messages, and the hint comes last
	if len(old) > most {
		return refusal("an older format runs on %s and %d more", strings.Join(old[:most], ", "), len(old)-most)
	}
	return refusal("an older format runs on %s", strings.Join(old, ", "))
}

func listNodes(ctx context.Context, cfg config.Config, identity string) ([]corev1.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := kubeclient.New(pki.KubeconfigOf(cfg.Paths(), identity))
	if err != nil {
		return nil, err
	}
	list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes to check their versions: %w; run kelp doctor to find the cause", err)
	}
	return list.Items, nil
}

// storedCluster is what a snapshot says about its cluster.
type storedCluster struct {
	format int      // of the cluster state
	others []string // the machines besides this one
}

func readCluster(cfg config.Config, snapshot string) (storedCluster, error) {
	s, _, err := backup.KeyringOf(cfg).Decrypt(snapshot)
	if err != nil {
		return storedCluster{}, err
	}
	c := storedCluster{format: 2} // the last format without a number
	for kv, err := range s.Keys() {
		if err != nil {
			return c, err
		}
		switch key := string(kv.Key); {
		case key == stateFormatKey:
			number, err := backup.DecodeDocument[datadir.Number](kv)
			if err != nil {
				return c, err
			}
			c.format = number.Format
		case strings.HasPrefix(key, backup.MachinesKey):
			m, err := backup.DecodeDocument[registry.Machine](kv)
			if err != nil {
				return c, err
			}
			if m.State == registry.Joined && m.Name != cfg.Node.Name {
				c.others = append(c.others, m.Name)
			}
		}
	}
	return c, nil
}

// CheckRunningFormat returns an error while a kelp runs on this machine whose binary must not be replaced
// without a rehearsal.
func CheckRunningFormat(ctx context.Context, p config.Paths) error {
	own, err := datadir.Format(p)
	if err != nil || own == datadir.Empty || own >= oldestPeer {
		return err
	}
	if _, err := localapi.Ask(ctx, p.StatusSocket); errors.Is(err, localapi.ErrNotRunning) {
		return nil
	}
	return refusal("this machine has format %d", own)
}
