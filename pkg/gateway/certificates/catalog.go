package certificates

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// catalog contains the host names and their certificates according to the watch of the Secrets. It is
// safe for concurrent use.
type catalog struct {
	mu      sync.Mutex
	index   *index
	hosts   map[string]host        // those that need a certificate, as of the last call of affected
	stored  map[string]certificate // by host name, without keys
	hostOf  map[string]string      // keys of stored, by the name of the Secret
	failing map[string]bool        // keys of hosts whose last order failed
	// strays contains the resource versions of this component's Secrets that are not the certificate
	// of their name.
	strays map[string]string
	// unordered contains the host names that the loop for orders must check.
	unordered map[string]bool
}

func newCatalog() *catalog {
	return &catalog{
		index: newIndex(), hosts: map[string]host{}, stored: map[string]certificate{}, hostOf: map[string]string{},
		failing: map[string]bool{}, strays: map[string]string{}, unordered: map[string]bool{},
	}
}

// trim removes from Secrets what is not needed before they are cached, such as keys.
func trim(o any) (any, error) {
	if s, ok := o.(*corev1.Secret); ok {
		s.ManagedFields = nil
		delete(s.Data, corev1.TLSPrivateKeyKey)
	}
	return o, nil
}

// set replaces the content of a Secret. It is nil after a deletion.
func (c *catalog) set(name string, s *corev1.Secret) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index.set(name, s)
	delete(c.strays, name)
	if host, found := c.hostOf[name]; found {
		c.index.affected[host] = true
		delete(c.hostOf, name)
		delete(c.stored, host)
	}
	if s == nil || s.Labels[routing.SourceLabel] != names.GatewayCertificates {
		return
	}
	if cert, ok := certificateIn(s); ok && name == secretOf(cert.Host) {
		c.stored[cert.Host], c.hostOf[name], c.index.affected[cert.Host] = cert, cert.Host, true
	} else {
		c.strays[name] = s.ResourceVersion
	}
}

// affected returns the host names whose certificates changes may have affected since the last call, or
// all of them. It leaves out those that neither need nor have one.
func (c *catalog) affected(now time.Time, all bool) (hosts []string, strays map[string]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	affected := c.index.affected
	c.index.affected = map[string]bool{}
	if all {
		for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(c.index.users)), maps.Keys(c.stored)) {
			affected[name] = true
		}
	}
	for _, name := range slices.Collect(maps.Keys(affected)) {
		maps.Copy(affected, c.index.covered[name]) // the names that can share a wildcard
	}
	for name := range affected {
		h, needed := c.index.host(name, now)
		cert, exists := c.stored[name]
		delete(c.hosts, name)
		delete(c.failing, name)
		if needed {
			c.hosts[name], c.unordered[name] = h, true
		}
		if needed && cert.Failure != nil {
			c.failing[name] = true
		}
		if needed || exists {
			hosts = append(hosts, name)
		}
	}
	slices.Sort(hosts)
	return hosts, maps.Clone(c.strays)
}

// retry makes the next call of affected return host names again.
func (c *catalog) retry(hosts ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range hosts {
		c.index.affected[name] = true
	}
}

// toOrder adds to a set the host names that affected has returned since the last call, and those with
// failures, which decide about the priority of others.
func (c *catalog) toOrder(set map[string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.Copy(set, c.unordered)
	maps.Copy(set, c.failing)
	c.unordered = map[string]bool{}
}

// view returns a view with only these host names, and with the other fields of base.
func (c *catalog) view(base view, hosts ...string) view {
	c.mu.Lock()
	defer c.mu.Unlock()
	base.hosts, base.stored, base.wildcards = nil, map[string]certificate{}, map[string]wildcard{}
	for _, name := range hosts {
		w := wildcardOf(name)
		base.wildcards[name] = wildcard{c.hosts[w], c.stored[w]}
		if h, needed := c.hosts[name]; needed {
			base.hosts = append(base.hosts, h)
		}
		if cert, exists := c.stored[name]; exists {
			base.stored[name] = cert
		}
	}
	return base
}

// message describes failed orders for kelp status, or is nil if there are none.
func (c *catalog) message() *string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(c.failing)) {
		if failure := c.stored[name].Failure; failure != nil { // unless an order has just succeeded
			return new(fmt.Sprintf("no ACME certificate for %d of %d host names, such as %s: %s", len(c.failing), len(c.hosts), name, failure.Reason))
		}
	}
	return nil
}
