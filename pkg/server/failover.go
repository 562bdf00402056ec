package server

import (
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/peers"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes/leader"
)

const failoverSetting = "failover.disable"

func newWitness(s *subsystems) failover.Witness {
	return failover.Witness{
		Name: s.config.Node.Name, Started: time.Now(), Machines: s.machines.Machines.List, HasTunnel: s.tunnels.Connected,
		Probe: s.prober.State, SilentSince: s.prober.SilentSince, CheckAnswers: s.prober.CheckAnswers,
	}
}

// newProber returns the prober of the node, or that for probesWithoutNode.
func newProber(s *subsystems) *peers.Prober {
	if s.node != nil {
		return s.node.Peers
	}
	p := node.NewProber(s.config, s.nodes)
	p.Enable(true) // its component has the switch
	return p
}

// probesWithoutNode gives a server without a kubelet its vote on dead nodes.
func probesWithoutNode(s *subsystems) supervisor.Component {
	return supervisor.Component{Name: names.PeerProbes, After: []string{names.APIServer}, Run: s.prober.Run, Message: s.prober.Message, Enabled: s.failover}
}

// podFailover replaces the pods of dead nodes.
func podFailover(s *subsystems) supervisor.Component {
	if s.drill != nil {
		return supervisor.Skipped(names.Failover, "a drill reaches no other machine")
	}
	promoter := leader.Promoter{Config: s.config, Documents: s.documents, Failover: volumeFailover(s)}
	c := failover.Controller{Kubeconfig: s.kubeconfig, Nodes: s.nodes, Witness: newWitness(s), MoveVolumes: promoter.Promote}
	return supervisor.Component{Name: names.Failover, After: []string{names.APIServer}, Run: c.Run, Enabled: s.failover}
}

func volumeFailover(s *subsystems) leader.Failover {
	c := failover.Controller{Kubeconfig: s.kubeconfig, Witness: newWitness(s)}
	f := leader.Failover{Enabled: s.failover.On, Reached: c.Witness.Reaches, CheckProbes: c.CheckProbes}
	if datastore.Kind(s.config) == config.DatastoreEtcd {
		f.Etcd = s.datastore.Client
	}
	return f
}

func replicaSpread(s *subsystems) supervisor.Component {
	spreader := failover.Spreader{Kubeconfig: s.kubeconfig, Nodes: s.nodes, Documents: s.documents}
	return supervisor.Component{Name: names.ReplicaSpread, After: []string{names.APIServer}, Run: spreader.Run, Enabled: s.failover}
}
