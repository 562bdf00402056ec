package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Plan describes the cluster that BootCluster boots.
type Plan struct {
	Servers, Agents int
	// Kelp is the binary, as Share returns it.
	Kelp string
	// Images is an archive that every host imports, if it is set.
	Images string
	// Config is the configuration of every server, in YAML.
	Config string
	// Restart installs the unit as packaged. Without it systemd does not restart
	// kelp, so that a test sees the failure.
	Restart bool
	// Started, if it is set, is called for each host when kelp is ready there, with
	// how long that took.
	Started func(h *Host, took time.Duration)
}

// clusterTimeout limits each wait of BootCluster. It normally takes some seconds.
const clusterTimeout = 5 * time.Minute

// Cluster contains the hosts of a cluster.
type Cluster struct {
	Servers []*Host // the others have joined the first one
	Agents  []*Host
}

// BootCluster boots a server with SQLite, then the servers that join it, then the agents. Each
// joins when the packaged components are ready, because pods that start during the migration to
// etcd are restarted.
func (l *Lab) BootCluster(ctx context.Context, plan Plan) (*Cluster, error) {
	c := &Cluster{}
	for i := range plan.Servers {
		h, err := l.bootMember(ctx, plan, c, "server", i+1)
		if err != nil {
			return nil, err
		}
		c.Servers = append(c.Servers, h)
	}
	for i := range plan.Agents {
		h, err := l.bootMember(ctx, plan, c, "agent", i+1)
		if err != nil {
			return nil, err
		}
		c.Agents = append(c.Agents, h)
	}
	if plan.Servers < 3 {
		return c, nil
	}
	_, err := c.Leader(ctx)
	return c, err
}

// bootMember boots the next server or agent and starts kelp on it.
func (l *Lab) bootMember(ctx context.Context, plan Plan, c *Cluster, command string, number int) (*Host, error) {
	h, err := l.Boot(ctx, Spec{Name: fmt.Sprintf("%s-%d", command, number), Bind: map[string]string{KelpPath: plan.Kelp}})
	if err != nil {
		return nil, err
	}
	if plan.Images != "" {
		if err := h.CopyIn(ctx, plan.Images, "/var/lib/kelp/images/web.tar"); err != nil {
			return nil, err
		}
	}
	config, unit := "", Unit(command)
	if command == "server" {
		config = plan.Config + "\n"
	}
	if len(c.Servers) > 0 {
		if err := Until(ctx, clusterTimeout, c.deployed); err != nil {
			return nil, fmt.Errorf("wait for the packaged components before %s joins: %w", h.Name, err)
		}
		token := map[string]string{"server": "token", "agent": "agent-token"}[command]
		secret, err := c.Servers[0].ReadFile(ctx, "/var/lib/kelp/server/"+token)
		if err != nil {
			return nil, err
		}
		config += fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", c.Servers[0].Address, strings.TrimSpace(secret))
	}
	if plan.Restart {
		unit = packagedUnit(command)
	}
	if err := h.install(ctx, unit, config); err != nil {
		return nil, err
	}
	took, err := h.StartKelp(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, h.journal(ctx))
	}
	if plan.Started != nil {
		plan.Started(h, took)
	}
	return h, nil
}

// deployed returns nil when the packaged components are ready.
func (c *Cluster) deployed(ctx context.Context) error {
	const available = `jsonpath={range .items[*]}{.metadata.name}={.status.availableReplicas} {end}`
	out, err := c.Servers[0].Kubectl(ctx, "-n", "kube-system", "get", "deployments", "-o", available)
	if err != nil {
		return err
	}
	// CoreDNS has two replicas if there are two nodes.
	if !strings.Contains(out, "coredns=1 ") && !strings.Contains(out, "coredns=2 ") {
		return errors.New("coredns is not available")
	}
	return nil
}

// Leader waits until three etcd members vote and respond, and returns the host of the leader.
func (c *Cluster) Leader(ctx context.Context) (*Host, error) {
	var leader *Host
	err := Until(ctx, clusterTimeout, func(ctx context.Context) error {
		out, err := c.Servers[0].Run(ctx, KelpPath, "etcd", "members", "-o", "json")
		if err != nil {
			return err
		}
		var members []struct {
			Name                       string
			Learner, Leader, Reachable bool
		}
		if err := json.Unmarshal([]byte(out), &members); err != nil {
			return fmt.Errorf("parse etcd members: %w", err)
		}
		voters := 0
		for _, m := range members {
			if m.Reachable && !m.Learner {
				voters++
			}
			if m.Leader {
				leader = c.Servers[slices.IndexFunc(c.Servers, func(h *Host) bool { return h.Name == m.Name })]
			}
		}
		if voters != 3 || leader == nil {
			return fmt.Errorf("%d voters respond", voters)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("wait for three voters: %w", err)
	}
	return leader, nil
}

func (h *Host) journal(ctx context.Context) string {
	out, err := h.Run(ctx, "journalctl", "--unit=kelp", "--lines=20", "--no-pager", "--output=cat")
	if err != nil {
		return err.Error()
	}
	return out
}
