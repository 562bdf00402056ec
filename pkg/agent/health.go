package agent

import (
	"context"
	"crypto/tls"
	"net/http"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/join"
)

// healthClient sends health checks to servers. It does not verify certificates: the clients of the
// load balancer do. It keeps a connection to each server open.
var healthClient = &http.Client{
	Timeout: 2 * time.Second,
	Transport: &http.Transport{
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12},
		MaxIdleConnsPerHost: 1, IdleConnTimeout: 30 * time.Second,
	},
}

// checkServer returns an error if a server does not respond, or has older data than the cluster.
func (s *subsystems) checkServer(ctx context.Context, server string) error {
	generation, err := join.Ping(ctx, healthClient, server)
	if err != nil {
		return err
	}
	return s.member.Accept(server, generation)
}
