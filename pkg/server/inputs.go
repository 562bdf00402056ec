package server

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/s3keys"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
)

// InputChecks returns the checks of all inputs of a server. They may run while a server runs.
func InputChecks(ctx context.Context, cfg config.Config) []inputs.Check {
	var list []inputs.Check
	for _, c := range upstreamComponents(cfg, nil) {
		list = append(list, inputs.Check{Input: c.supervised, Code: health.StartInputInvalid, Run: c.check})
	}
	list = append(list, inputs.Check{Input: names.APIServer, Code: health.InputIgnored, Run: func() error { return checkIgnoredContent(cfg) }})
	list = append(list, node.InputChecks(ctx, cfg)...)
	return append(list, fileChecks(cfg)...)
}

// checkIgnoredContent returns an error for each key that the API server skips in the files that its
// arguments name, and for each empty file. With an empty CA, for example, a webhook trusts the CAs of the host.
func checkIgnoredContent(cfg config.Config) error {
	var problems []error
	for _, c := range inputs.Components() {
		if c.Name != names.APIServer {
			continue
		}
		set, err := c.Read(cfg)
		if err != nil {
			return err
		}
		for _, f := range set.Files {
			if len(f.Data) == 0 {
				problems = append(problems, health.Ignored(f.Path, "it is empty", ""))
			}
			problems = append(problems, apiserver.UnknownKeys(f.Path, f.Data))
		}
	}
	return errors.Join(problems...)
}

// fileChecks returns the checks of the files that settings name.
func fileChecks(cfg config.Config) []inputs.Check {
	readToken := func(file string) error {
		if err := token.Check(cfg); err != nil {
			return fmt.Errorf("check %s: %w", file, err)
		}
		return nil
	}
	readClientKey := func(file string) error { return inputs.ReadKeyPair(file, cfg.Datastore.KeyFile) }
	list := []inputs.Check{
		inputs.FileCheck("tokenFile", cfg.TokenFile, health.StartInputInvalid, readToken),
		inputs.FileCheck("datastore.caFile", cfg.Datastore.CAFile, health.StartInputInvalid, inputs.ReadCertificates),
		inputs.FileCheck("datastore.certFile", cfg.Datastore.CertFile, health.StartInputInvalid, readClientKey),
		inputs.FileCheck("gateway.acme.caFile", cfg.Gateway.ACME.CAFile, health.InputRejected, inputs.ReadCertificates),
		inputs.FileCheck("gateway.acme.dns.hook", cfg.Gateway.ACME.DNS.Hook, health.InputRejected, findProgram),
		inputs.FileCheck("updates.publicKeyFile", cfg.Updates.PublicKeyFile, health.InputRejected, readPublicKeys),
	}
	if !cfg.S3.Enabled() {
		return list
	}
	return append(list,
		inputs.FileCheck("s3.credentialsFile", cfg.S3.CredentialsFile, health.InputRejected, readS3Keys),
		inputs.FileCheck("s3.caFile", cfg.S3.CAFile, health.InputRejected, inputs.ReadCertificates))
}

func findProgram(file string) error {
	_, err := exec.LookPath(file)
	return err
}

func readPublicKeys(file string) error {
	_, err := machine.TrustedKeys(file)
	return err
}

func readS3Keys(file string) error {
	_, err := s3keys.Read(file)
	if errors.Is(err, s3keys.ErrProcess) {
		return nil // only an upload runs that program
	}
	return err
}
