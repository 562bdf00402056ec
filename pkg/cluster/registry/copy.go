package registry

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

// CopyTimeout is how long a copy is rejected after the original has last responded. The original can
// reboot in this time.
const CopyTimeout = 3 * time.Minute

// Copy is a machine that has the name and usually the key of another one.
type Copy struct {
	Addresses []netip.Addr `json:"addresses"`
	// Seen is when it was last rejected while the original responded.
	Seen time.Time `json:"seen"`
}

// Recent reports whether the copy was seen within CopyTimeout.
func (c Copy) Recent(now time.Time) bool { return now.Sub(c.Seen).Abs() < CopyTimeout }

// RecordCopy records a copy of a machine. One that tries again and again causes two writes a minute.
func RecordCopy(ctx context.Context, s *state.Store, name string, addresses []netip.Addr, now time.Time) error {
	return Update(ctx, s, name, func(m *Machine) error {
		if !slices.Equal(m.Copy.Addresses, addresses) || now.Sub(m.Copy.Seen).Abs() > 30*time.Second {
			m.Copy = Copy{Addresses: addresses, Seen: now.UTC().Truncate(time.Second)}
		}
		return nil
	})
}

// DescribeCopy names the addresses of a machine and of its copy.
func (m Machine) DescribeCopy() string {
	return fmt.Sprintf("two machines use the name %s: the registered one at %s, and another one at %s",
		m.Name, strings.Join(config.Texts(m.Addresses), " and "), strings.Join(config.Texts(m.Copy.Addresses), " and "))
}

// Message names the machines of which a copy was rejected recently, or is "".
func (c *Controller) Message() string {
	if err := c.copies(); err != nil {
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	return ""
}

// copies returns a problem for each of these machines.
func (c *Controller) copies() error {
	now := time.Now()
	c.Machines.mu.RLock()
	copied := c.Machines.index.sorted(func(m Machine) bool { return m.State != Evicted && m.Copy.Recent(now) })
	c.Machines.mu.RUnlock()
	var problems []error
	for _, m := range copied {
		problems = append(problems, health.Problem{Code: health.MachineCopied, Object: m.Name, Cause: m.DescribeCopy()})
	}
	return errors.Join(problems...)
}
