package lost

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

const (
	// noticeTimeout is how long Kubernetes gets to notice a silent node, also after a change of leader.
	noticeTimeout = 90 * time.Second
	// readTimeout limits the first request, which a datastore without quorum never answers.
	readTimeout = 20 * time.Second
)

// Node is a node that a person wants to declare lost.
type Node struct {
	registry.Machine
	config    config.Config
	documents *state.Store
	client    kubernetes.Interface
}

// Find returns the node with a name, for a command on a server.
func Find(ctx context.Context, cfg config.Config, documents *state.Store, client kubernetes.Interface, name string) (Node, error) {
	if name == cfg.Node.Name {
		return Node{}, fmt.Errorf("node %s responds: this command runs on it", name)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	m, err := registry.Get(ctx, documents, name)
	switch {
	case errors.Is(err, registry.ErrUnknown):
		return Node{}, hint.Wrap(fmt.Errorf("there is no node %q", name), "kelp node list shows them")
	case err != nil:
		return Node{}, hint.Wrap(fmt.Errorf("read node %s: %w", name, err), "kelp doctor shows whether this server runs and has quorum")
	case m.State == registry.Evicted:
		return Node{}, hint.New("node "+name+" has left the cluster", "kelp volume restore --lost restores its volumes")
	}
	_, err = client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return Node{}, hint.New("machine "+name+" has no Node, so it has no pods", "kelp node evict "+name+" removes it from the cluster")
	}
	return Node{Machine: m, config: cfg, documents: documents, client: client}, err
}

// signs are the signs of life of a machine.
type signs struct {
	kernel  netip.Addr // at which it has just answered
	kubelet bool       // it has just answered through its tunnel
	// These two outlast the machine for a while.
	reached, heartbeat bool
}

// objection returns why a machine does not count as lost, or "", and whether waiting is pointless.
func (s signs) objection() (text string, final bool) {
	switch {
	case s.kernel.IsValid():
		return "the machine responds at " + s.kernel.String(), true
	case s.kubelet:
		return "its kubelet responds", true
	case s.reached:
		return "it responds to a server", !s.heartbeat
	case s.heartbeat:
		return "its last heartbeat has not expired", false
	}
	return "", true
}

// CheckSilent returns an error if the machine shows any sign of life. For one that has just failed, it
// waits until Kubernetes has noticed that.
func (n Node) CheckSilent(ctx context.Context, show progress.Func) error {
	shown := ""
	for started := time.Now(); ; poll.Pause(ctx, time.Second) {
		s, err := n.observe(ctx)
		if err != nil {
			return fmt.Errorf("probe node %s: %w", n.Name, err)
		}
		switch text, final := s.objection(); {
		case text == "":
			return nil
		case final, time.Since(started) > noticeTimeout:
			return hint.New("node "+n.Name+" is not lost: "+text,
				"pods run also without kelp: run kelp doctor on it, or switch it off and try again; kelp node evict removes it for good")
		case text != shown:
			shown = text
			show.Stepf("waiting for node %s: %s", n.Name, text)
		}
	}
}

func (n Node) observe(ctx context.Context) (signs, error) {
	addresses := n.Addresses
	if n.config.Network.UseExternalIPs && len(n.External) > 0 {
		addresses = n.External
	}
	for _, a := range addresses { // the servers' own probes can be disabled
		if answers, err := peers.Answers(ctx, a); answers || err != nil {
			return signs{kernel: a}, err
		}
	}
	node, err := n.client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
	if err != nil {
		return signs{}, err
	}
	survey, err := reach.Survey(ctx, n.config, n.documents)
	s := signs{reached: survey.Reached(n.Name), heartbeat: nodefacts.HasHeartbeat(node)}
	if s.reached {
		_, err := askKubelet(ctx, n.client, n.Name, "healthz")
		s.kubelet = err == nil
	}
	return s, err
}

func askKubelet(ctx context.Context, client kubernetes.Interface, node, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// AbsPath keeps a final slash only in a single argument.
	return client.CoreV1().RESTClient().Get().AbsPath("/api/v1/nodes/" + node + "/proxy/" + path).MaxRetries(0).DoRaw(ctx)
}
