package certificates

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// orderTimeout limits an order, because others wait for it.
const orderTimeout = 5 * time.Minute

// acmeServer is the configured ACME server with the cluster's account.
type acmeServer struct {
	settings config.ACME
	client   *acme.Client
	limits   *limits
	secrets  typedcorev1.SecretInterface // of kube-system
}

// obtain orders a certificate with one type of challenge.
func (s *acmeServer) obtain(ctx context.Context, o order, challenge string, solver acmez.Solver, timeout time.Duration) (certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	account, err := s.account(ctx, false)
	if err != nil {
		return certificate{}, err
	}
	key, text, err := pki.NewKey()
	if err != nil {
		return certificate{}, err
	}
	request, err := acmez.NewCSR(key, []string{o.host.name})
	if err != nil {
		return certificate{}, fmt.Errorf("create certificate request: %w", err)
	}
	params, err := acmez.OrderParametersFromCSR(account, request)
	if err != nil {
		return certificate{}, fmt.Errorf("create order: %w", err)
	}
	if o.last.Server == s.settings.Server && o.last.Failure == nil {
		params.Replaces = o.last.leaf // the rate limits of Let's Encrypt do not apply to renewals
	}
	client := acmez.Client{Client: s.client, ChallengeSolvers: map[string]acmez.Solver{challenge: solver}}
	s.limits.created.Store(false) // of the account
	chains, err := client.ObtainCertificate(ctx, params)
	if isProblem(err, acme.ProblemTypeAccountDoesNotExist) {
		if params.Account, err = s.account(ctx, true); err == nil {
			chains, err = client.ObtainCertificate(ctx, params)
		}
	}
	if err != nil {
		return certificate{}, err
	}
	if len(chains) == 0 {
		return certificate{}, errors.New("the ACME server returned no certificate")
	}
	obtained := certificate{Status: Status{Host: o.host.name, Server: s.settings.Server}, Pair: pki.Pair{Cert: chains[0].ChainPEM, Key: text}}
	if obtained.leaf = leafOf(obtained.Cert); obtained.leaf == nil {
		return certificate{}, errors.New("the ACME server returned an invalid certificate")
	}
	return obtained, nil
}

// problemOf returns the error of the ACME server in an error. acmez wraps a pointer if an order becomes
// invalid after its finalization, and otherwise a value.
func problemOf(err error) (problem acme.Problem, found bool) {
	var pointer *acme.Problem
	if errors.As(err, &pointer) {
		return *cmp.Or(pointer, &acme.Problem{}), true // nil if the server gives no reason
	}
	found = errors.As(err, &problem)
	return problem, found
}

func isProblem(err error, kind string) bool {
	problem, _ := problemOf(err)
	return problem.Type == kind
}

// counts reports whether a failure counts towards the rate limits of the server: it has rejected a
// request, or created an order, which may even have led to a certificate.
func (s *acmeServer) counts(err error) bool {
	_, rejected := problemOf(err)
	return rejected || s != nil && s.limits.created.Load()
}

// reasonOf returns the explanation of the ACME server if an error contains one.
func reasonOf(err error) string {
	problem, _ := problemOf(err)
	if problem.Detail == "" {
		return err.Error()
	}
	details := []string{problem.Detail}
	for _, p := range problem.Subproblems {
		details = append(details, p.Detail)
	}
	return fmt.Sprintf("%s (%s)", strings.Join(details, "; "), strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace))
}
