package apiserver

import (
	_ "embed" // for the files below
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

// Files of the hardened profile.
var (
	//go:embed hardened/audit-policy.yaml
	auditPolicy []byte
	//go:embed hardened/admission.yaml
	admissionConfig []byte
)

const admissionArg = "admission-control-config-file"

// auditPolicyFile returns the path of kelp's audit policy.
func auditPolicyFile(p config.Paths) string {
	return filepath.Join(p.RunDir, "apiserver-audit-policy.yaml")
}

// admissionFile returns the path of kelp's AdmissionConfiguration.
func admissionFile(p config.Paths) string {
	return filepath.Join(p.RunDir, "apiserver-admission.yaml")
}

// hardenedArgs adds the arguments of the hardened profile.
func hardenedArgs(s *arguments.Set, cfg config.Config, p config.Paths) {
	s.Profile(auditPolicyArg, auditPolicyFile(p))
	s.Profile("audit-log-path", "/var/log/kelp/audit.log")
	s.Profile("audit-log-maxage", "30") // days
	s.Profile("audit-log-maxbackup", "10")
	s.Profile("audit-log-maxsize", "100") // megabytes
	// Upstream extends the tokens of pods from an hour to a year, for programs that read them once.
	s.Profile("service-account-extend-token-expiration", "false")
	s.Profile("enable-admission-plugins", "DenyServiceExternalIPs")
	if !flags.HasArg(cfg.Args.APIServer, admissionArg) {
		s.Profile(admissionArg, admissionFile(p))
		s.Profile("enable-admission-plugins", "EventRateLimit") // requires the file above
	}
	if !flags.HasArg(cfg.Args.APIServer, "authentication-config") { // which has its own setting
		s.Profile("anonymous-auth", "false")
	}
}
