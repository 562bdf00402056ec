package inputs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/kelp-project/kelp/pkg/health"
)

// Check finds the mistakes in one input. kelp config validate, the running kelp and the choice of a
// fallback all use the same list of checks.
type Check struct {
	// Input is the name of a component, or the path of a setting that names a file.
	Input string
	// Code says what a mistake does. With health.StartInputInvalid, a start fails.
	Code health.Code
	// Followed is set if a component follows the input while it runs, and reports the mistakes itself.
	Followed bool
	// Run returns the mistakes. It changes nothing.
	Run func() error
}

// Mistake is the result of a check that has failed.
type Mistake struct {
	Input string
	Code  health.Code
	Err   error
}

// Mistakes runs checks, and returns those that fail.
func Mistakes(checks []Check) []Mistake {
	var found []Mistake
	for _, c := range checks {
		if err := c.Run(); err != nil {
			found = append(found, Mistake{Input: c.Input, Code: c.Code, Err: err})
		}
	}
	return found
}

// FileCheck returns the check of a file that a setting names. It passes if the setting is empty. The
// function read must return an error that names the file.
func FileCheck(setting, file string, code health.Code, read func(file string) error) Check {
	return Check{Input: setting, Code: code, Run: func() error {
		if file == "" {
			return nil
		}
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			return nil // reading a pipe would take its content away
		}
		if err := read(file); err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
		return nil
	}}
}

// ReadCertificates returns an error unless a file contains certificates in PEM format.
func ReadCertificates(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if !x509.NewCertPool().AppendCertsFromPEM(text) {
		return fmt.Errorf("%s contains no certificate", file)
	}
	return nil
}

// ReadKeyPair returns an error unless two files contain a certificate and its private key.
func ReadKeyPair(certFile, keyFile string) error {
	if _, err := tls.LoadX509KeyPair(certFile, keyFile); err != nil {
		return fmt.Errorf("load %s and %s: %w", certFile, keyFile, err)
	}
	return nil
}
