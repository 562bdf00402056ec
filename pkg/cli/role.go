package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/agent"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/role"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/server"
)

func wantedRole(isAgent bool) role.Role {
	if isAgent {
		return role.Agent
	}
	return role.Server
}

// identityOf describes a start. An agent that becomes a server must have the data of the agent.
func identityOf(cfg config.Config, isAgent bool) identity.Start {
	if isAgent || role.Of(cfg) == role.Agent {
		return agent.Identity(cfg)
	}
	return server.Identity(cfg, server.Recovery{})
}

// admitAgentAsServer returns an error if an agent must not join its cluster as a server.
func admitAgentAsServer(loaded config.Config, origins config.Origins, source reload.Source, recovery server.Recovery) error {
	if recovery.Reset {
		return errors.New("this machine is an agent and has no data to reset the cluster to: use --" + resetFlag + " on a server")
	}
	if err := identity.Check(agent.Identity(loaded)); err != nil {
		return err
	}
	if err := role.CheckToken(loaded, role.Server); err != nil {
		return err
	}
	if format, _ := datadir.Format(loaded.Paths()); format == 1 { // the start has reported an error
		return errors.New("the data directory " + loaded.DataDir + " has format 1: start this version as an agent first, which migrates it")
	}
	known, _, err := membership.Read(loaded.Paths())
	if err != nil {
		return err
	}
	source.Origins = origins
	_, err = completeForRole(loaded, known.Settings, source)
	return err
}

// completeForRole returns the configuration of a machine in its new role, with the cluster's settings.
func completeForRole(loaded config.Config, cluster map[string][]string, source reload.Source) (config.Config, error) {
	cfg, err := settings.Complete(loaded, cluster, source.Origins)
	if err != nil {
		return cfg, err
	}
	return cfg, source.CheckFixed(cfg)
}

// dropServerRole makes sure that a machine has nothing of a server before it runs as an agent.
func dropServerRole(ctx context.Context, loaded config.Config, source reload.Source) error {
	if !role.Changes(loaded, role.Agent) {
		return role.RemoveKeys(loaded)
	}
	return role.BecomeAgent(ctx, loaded, formerServer(loaded, source), func(cluster join.Cluster) (config.Config, error) {
		return completeForRole(loaded, cluster.Settings, source)
	})
}

// formerServer describes the server that a machine was, by its last valid configuration.
func formerServer(loaded config.Config, source reload.Source) role.Former {
	cfg := loaded
	if source.Last != nil {
		cfg = *source.Last
	}
	cfg.DataDir = loaded.DataDir
	return role.Former{SnapshotDir: cfg.SnapshotDir(), Save: func(ctx context.Context, dir string) (string, error) {
		complete, err := cfg, error(nil)
		if source.Last == nil {
			complete, err = settings.Complete(cfg, nil, source.Origins)
		}
		if err != nil {
			return "", err
		}
		// The certificates of a server that was off for long have expired.
		if err := pki.New(complete).Ensure(ctx); err != nil {
			return "", err
		}
		return save.FormerServer(ctx, save.SourceOf(complete), dir)
	}}
}

// checkRoleChange reports whether a service with these settings changes the role of the machine, and
// returns an error if it cannot. TokenFile contains a token that is not installed yet, or is "".
func checkRoleChange(ctx context.Context, service config.LoadOptions, tokenFile string, isAgent bool) (changes bool, err error) {
	if tokenFile != "" {
		service.Flags["token-file"] = []string{tokenFile}
	}
	if loaded, _, _ := config.Load(service); !role.Changes(loaded, wantedRole(isAgent)) { // checkInEffect reports errors
		return false, nil
	}
	cfg, origins, err := buildConfig(service)
	if err == nil {
		err = role.Check(ctx, cfg, wantedRole(isAgent))
	}
	switch {
	case err != nil:
		return true, err
	case isAgent:
		return true, agent.Check(ctx, cfg, cfg)
	}
	return true, server.CheckArguments(ctx, cfg, origins)
}

// withRoleChange adds to the findings of kelp check whether the machine can change its role, if a start
// would do that.
func withRoleChange(ctx context.Context, cfg config.Config, isAgent bool, findings []preflight.Finding) []preflight.Finding {
	if !role.Changes(cfg, wantedRole(isAgent)) {
		return findings
	}
	// An agent gets the keys of the CAs and the cluster's tokens when it joins the servers.
	findings = slices.DeleteFunc(findings, func(f preflight.Finding) bool { return f.Subject == "certificates" || f.Subject == "token" })
	err := role.Check(ctx, cfg, wantedRole(isAgent))
	switch {
	case err == nil && isAgent:
		return append(findings, preflight.Finding{Level: preflight.Good, Subject: "role", Text: "this server has left its cluster, and can become an agent"})
	case err == nil:
		return append(findings, preflight.Finding{Level: preflight.Good, Subject: "role", Text: "this machine is an agent, and can become a server"})
	}
	return append(findings, preflight.Finding{Level: preflight.Error, Subject: "role", Text: err.Error(), Next: []string{hint.Of(err)}})
}
