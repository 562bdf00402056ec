package apiserver

import (
	"errors"
	"strings"

	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	"k8s.io/kubernetes/pkg/serviceaccount"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Check returns an error if the API server would reject its arguments when it starts, or a file that
// they name. It starts nothing, and can be called while another API server runs.
func (a *APIServer) Check() error {
	if err := flags.CheckGates(a.cfg.Args); err != nil {
		return err
	}
	opts, set, err := a.options()
	if err != nil {
		return err
	}
	// The start creates the issuer from the keys, which need not exist yet.
	opts.ServiceAccountIssuer = struct{ serviceaccount.TokenGenerator }{}
	problems := append(opts.Options.Validate(), flags.CheckValues(set)...)
	return errors.Join(set.Explain(problems...), checkAdmission(opts, set), checkAuthentication(opts, set, a.in.Paths),
		checkAuditPolicy(set, a.in.Paths), checkAuditLog(set), checkNamedFiles(opts, set))
}

// checkAuthentication returns an error if the API server could not load the user's authentication
// configuration, or the settings for OpenID Connect.
func checkAuthentication(opts *options.ServerRunOptions, set *arguments.Set, p config.Paths) error {
	a := opts.Authentication
	argument, file := authenticationArg, a.AuthenticationConfigFile
	switch {
	case file == "" && a.OIDC.IssuerURL != "":
		argument = "oidc-issuer-url"
		if a.OIDC.CAFile != "" && !atomicfile.Exists(a.OIDC.CAFile) {
			return nil // CheckValues reports it
		}
	case file == AuthenticationFile(p) || !atomicfile.Exists(file):
		return nil // there is none, or CheckValues reports it
	}
	// kelp's own certificates and keys do not exist before the first start.
	a.ClientCert, a.RequestHeader, a.ServiceAccounts.KeyFiles = nil, nil, nil
	_, err := a.ToAuthenticationConfig()
	if err == nil {
		return nil
	}
	if file == "" && strings.Contains(err.Error(), "issuer.certificateAuthority") {
		argument = "oidc-ca-file"
	}
	return set.Problem(argument, err)
}
