package certificates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// challengeSource is the source of the challenges in the namespace of the gateway pods.
	challengeSource = "gateway-challenges"
	// httpPort is the name of port 80 of the Service of the gateway pods.
	httpPort = "http"
	// servedTimeout is how long all gateway pods may take to serve a challenge.
	servedTimeout = 90 * time.Second
	// unreachableWait is the time that pods get which this server cannot ask. Other orders wait as well.
	unreachableWait = 5 * time.Second
)

// Errors of checkPods.
var (
	errNoPods      = errors.New("no gateway pod is ready")
	errUnreachable = errors.New("unreachable")
	errNotServed   = errors.New("does not serve the challenge")
)

// solver makes the gateway pods serve the responses to HTTP-01 challenges.
type solver struct {
	client          kubernetes.Interface
	pods            *http.Client
	timeout         time.Duration // of Wait
	unreachableWait time.Duration
}

func newSolver(client kubernetes.Interface) *solver {
	return &solver{client: client, timeout: servedTimeout, unreachableWait: unreachableWait, pods: &http.Client{
		Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Present publishes the response to a challenge.
func (s *solver) Present(ctx context.Context, c acme.Challenge) error {
	set := &documents.Set{Source: challengeSource}
	if err := set.AddChallenge(routing.Challenge{Host: c.Identifier.Value, Path: c.HTTP01ResourcePath(), Response: c.KeyAuthorization}); err != nil {
		return err
	}
	return documents.Replace(ctx, s.client, set)
}

// CleanUp removes the response. There is one order at a time.
func (s *solver) CleanUp(ctx context.Context, _ acme.Challenge) error {
	return documents.Replace(ctx, s.client, &documents.Set{Source: challengeSource})
}

// Wait waits until gateway pods are ready, and all of them serve the response. A failed validation
// would count towards the rate limits. Pods that this server cannot reach do not prevent the order: the
// ACME server may reach them.
func (s *solver) Wait(ctx context.Context, c acme.Challenge) error {
	var last error
	began := time.Now()
	onlyUnreachable := func() bool { return errors.Is(last, errUnreachable) && !errors.Is(last, errNotServed) }
	err := poll.Until(ctx, s.timeout, func(ctx context.Context) error {
		err := s.checkPods(ctx, c)
		if ctx.Err() == nil || last == nil { // keep the result of the last complete check
			last = err
		}
		if onlyUnreachable() && time.Since(began) >= s.unreachableWait {
			return nil
		}
		return err
	})
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case onlyUnreachable():
		return nil
	}
	return last
}

// checkPods requests a challenge from each gateway pod.
func (s *solver) checkPods(ctx context.Context, c acme.Challenge) error {
	addresses, err := s.addresses(ctx)
	if err != nil {
		return err
	}
	failed := make([]error, len(addresses))
	var checks sync.WaitGroup
	for i, address := range addresses {
		checks.Go(func() {
			if err := s.checkPod(ctx, address, c); err != nil {
				failed[i] = fmt.Errorf("gateway pod %s: %w", address, err)
			}
		})
	}
	checks.Wait()
	return errors.Join(failed...)
}

func (s *solver) checkPod(ctx context.Context, address string, c acme.Challenge) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+c.HTTP01ResourcePath(), nil)
	if err != nil {
		return err
	}
	req.Host = c.Identifier.Value
	res, err := s.pods.Do(req)
	if err != nil {
		return fmt.Errorf("%w: %w", errUnreachable, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 4096))
	if err == nil && (res.StatusCode != http.StatusOK || strings.TrimSpace(string(body)) != c.KeyAuthorization) {
		err = fmt.Errorf("%w: %s", errNotServed, res.Status)
	}
	return err
}

// addresses returns the HTTP addresses of the ready gateway pods, or errNoPods.
func (s *solver) addresses(ctx context.Context) ([]string, error) {
	list, err := s.client.DiscoveryV1().EndpointSlices(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + names.Gateway})
	if err != nil {
		return nil, fmt.Errorf("list gateway pods: %w", err)
	}
	var addresses []string
	for _, slice := range list.Items {
		for _, port := range slice.Ports {
			if port.Name == nil || *port.Name != httpPort || port.Port == nil {
				continue
			}
			for _, e := range slice.Endpoints {
				if (e.Conditions.Ready == nil || *e.Conditions.Ready) && len(e.Addresses) > 0 {
					addresses = append(addresses, net.JoinHostPort(e.Addresses[0], strconv.Itoa(int(*port.Port))))
				}
			}
		}
	}
	if len(addresses) == 0 {
		return nil, errNoPods
	}
	return addresses, nil
}
