package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// serviceOptions returns the sources of the service's configuration, with a drop-in replaced.
func serviceOptions(unit string, dropIn config.Text) config.LoadOptions {
	environment, _ := os.ReadFile(config.EnvironmentFile) // all these files are optional
	files, _ := filepath.Glob("/etc/systemd/system/" + unit + ".service.d/*.conf")
	var overrides []byte
	for _, file := range files {
		text, _ := os.ReadFile(file)
		overrides = append(append(overrides, text...), '\n')
	}
	opts := config.ServiceOptions(string(environment), string(overrides))
	opts.DropIn = &dropIn
	return opts
}

// checkInEffect returns an error unless the service would get the settings of its replaced drop-in.
func checkInEffect(opts config.LoadOptions) error {
	merged, mergedOrigins, err := config.Load(opts)
	if err != nil {
		return err
	}
	given, origins, err := config.Load(config.LoadOptions{File: opts.DropIn.Name, Replacement: opts.DropIn})
	if err != nil {
		return err
	}
	if err := given.CheckOverridden(origins, merged, mergedOrigins); err != nil {
		return hint.Wrap(err, "remove the setting there, or omit it here")
	}
	return nil
}

// checkAccepted returns an error if a machine of a cluster would ignore a configuration. TokenFile
// contains a token that is not installed yet, or is "".
func checkAccepted(ctx context.Context, opts config.LoadOptions, tokenFile string) error {
	if tokenFile != "" {
		opts.Flags["token-file"] = []string{tokenFile}
	}
	cfg, origins, err := buildConfig(opts)
	if err != nil {
		return err
	}
	return checkNextStart(ctx, cfg, origins)
}

// isOtherCluster reports whether a server has a certificate that this machine does not trust. It
// returns false if the server does not respond.
func isOtherCluster(ctx context.Context, paths config.Paths, server string) bool {
	address, err := config.ServerAddress(server)
	cas, _ := os.ReadFile(pki.CAFiles(paths, pki.ServerCA).Cert)
	trusted := x509.NewCertPool()
	if err != nil || !trusted.AppendCertsFromPEM(cas) {
		return false
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 5 * time.Second}, Config: &tls.Config{RootCAs: trusted, ServerName: "kubernetes"}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.As(err, new(x509.UnknownAuthorityError))
}
