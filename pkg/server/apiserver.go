package server

import (
	"context"
	"net/http"

	"github.com/kelp-project/kelp/pkg/admin/logs"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/controlplane/listener"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

// newListener returns the listener of the API's port. It passes requests for endpoints to the API
// server.
func newListener(s *subsystems, api *latest.Value[listener.API], endpoints []endpoint) *listener.Server {
	opts := listener.OptionsFor(s.config, s.config.Paths(), api)
	opts.Machines, opts.PingHeader = s.machines.Machines, pingHeader(s.config)
	opts.Users = s.users
	l := listener.New(opts)
	s.join.Register(l.Handle)
	s.images.Register(l.Handle)
	s.volumes.endpoint.Register(l.Handle)
	standbyEndpoint(s).Register(l.Handle)
	l.Handle(expiryEndpoint(s))
	l.Handle("GET "+tunnel.Path, s.tunnels)
	l.Handle(cluster.ProgramHandler(s.config, s.join.NodeFromCertificate))
	for _, e := range endpoints {
		for _, method := range e.methods {
			l.Handle(method+" "+e.path, l.APIHandler())
		}
	}
	return l
}

// newAPIServer returns the API server, which sets api when it serves requests.
func newAPIServer(s *subsystems, api *latest.Value[listener.API], endpoints []endpoint) *apiserver.APIServer {
	inputs := apiServerInputs(s.config, s.datastore.Endpoint())
	inputs.Publish = api.Set
	inputs.Denials = &s.denials
	inputs.Creations = &s.creations
	inputs.Streams = []string{logs.PodsPath, podlogs.ServerPath}
	inputs.CheckNode = s.machines.Machines.Check
	if s.drill != nil {
		inputs.AdaptToDrill = drill.Adapt
	}
	inputs.Handlers = map[string]http.Handler{
		// Upstream gathers all metrics for each request, without a limit.
		metricsPath: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.status.ServeHTTP(w, withPath(r, metrics.KubernetesPath))
		}),
	}
	for _, e := range endpoints {
		inputs.Handlers[e.path] = e.handler
	}
	return apiserver.New(s.config, inputs)
}

func apiServerInputs(cfg config.Config, e datastore.Endpoint) apiserver.Inputs {
	return apiserver.Inputs{
		Paths:     cfg.Paths(),
		Datastore: apiserver.Datastore{URLs: e.URLs, CAFile: e.CAFile, CertFile: e.CertFile, KeyFile: e.KeyFile},
		Single:    datastore.Kind(cfg) == config.DatastoreSQLite,
	}
}

func newEncryption(s *subsystems) *secretsencryption.Controller {
	return secretsencryption.New(secretsencryption.Options{
		File: s.config.Paths().Encryption, Documents: s.documents, Datastore: s.datastore.Client, LoadedHash: apiserver.LoadedEncryptionHash, API: s.connect,
		Servers: func(ctx context.Context) ([]string, error) {
			client, err := s.connect()
			if err != nil {
				return nil, err
			}
			return machines.RunningServers(ctx, s.documents, client)
		},
	})
}
