package external

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// interval is the time between two checks while all services work.
	interval = time.Minute
	// retryInterval is the time between two checks while a service fails.
	retryInterval = 15 * time.Second
	// timeout is how long the API server waits for an issuer or a webhook.
	timeout = 30 * time.Second
	// maxReason limits an error, which can quote the service.
	maxReason = 300
)

// Service is an issuer or a webhook.
type Service struct {
	name   string // is unique, and contains no secret
	effect string // what users notice while the service fails
	remedy string
	probe  func(context.Context) error
}

// Source is a part of the configuration of the API server that names services.
type Source struct {
	// ReloadedFile is the file that the API server reads again when it changes. It is empty if the
	// services stay the same until a restart.
	ReloadedFile string
	// Load returns the services that the configuration names now.
	Load func() ([]Service, error)

	loaded   bool
	content  []byte // of ReloadedFile, at the last call of Load
	services []Service
}

// current returns the services of a source. Like the API server, it keeps the previous services while
// the file is unreadable or invalid.
func (s *Source) current(ctx context.Context) []Service {
	var content []byte
	if s.ReloadedFile != "" {
		content, _ = os.ReadFile(s.ReloadedFile) // Load fails, too
	}
	if s.loaded && bytes.Equal(content, s.content) {
		return s.services
	}
	s.loaded, s.content = true, content
	services, err := s.Load()
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to read which issuers and webhooks the API server uses")
		return s.services
	}
	s.services = services
	return services
}

// Monitor checks services, and reports the failing services as problems of the component.
type Monitor struct {
	sources []Source
	failed  map[string]bool // the names of the services that failed in the last check
}

// NewMonitor returns a Monitor that is not running.
func NewMonitor(sources []Source) *Monitor { return &Monitor{sources: sources} }

// Run checks the services until ctx ends. Without sources, it returns at once.
func (m *Monitor) Run(ctx context.Context) {
	if len(m.sources) == 0 {
		return
	}
	_ = poll.Loop{Every: interval}.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // it returns no error
		health.Report(ctx, health.ExternalFailing, m.Check(ctx))
		if len(m.failed) > 0 {
			return retryInterval, nil
		}
		return interval, nil
	})
}

// Check probes all services. It returns a problem for each service that has failed in the previous
// check, too: the restart of a service is no problem.
func (m *Monitor) Check(ctx context.Context) error {
	var services []Service
	for i := range m.sources {
		services = append(services, m.sources[i].current(ctx)...)
	}
	answers := fanout.Ask(ctx, services, timeout, func(ctx context.Context, s Service) (struct{}, error) {
		return struct{}{}, s.probe(ctx)
	})
	failedBefore := m.failed
	m.failed = map[string]bool{}
	var problems []error
	for _, answer := range answers {
		if answer.Err == nil {
			continue
		}
		service := answer.Machine
		m.failed[service.name] = true
		if failedBefore[service.name] {
			problems = append(problems, service.problem(answer.Err))
		}
	}
	return errors.Join(problems...)
}

func (s Service) problem(err error) error {
	reason := printable.Shorten(printable.Line(err.Error()), maxReason)
	return health.Problem{
		Code:   health.ExternalFailing,
		Object: s.name,
		Cause:  fmt.Sprintf("the API server cannot use the %s, so %s: %s", s.name, s.effect, reason),
		Remedy: s.remedy,
	}
}
