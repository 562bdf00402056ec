package certificates

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01"
	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01/dnstest"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const apexRecord = "_acme-challenge.example.com."

// startBIND starts a name server, and stores its key. Of the sites, only www.example.org has an address.
func (c *cluster) startBIND(t *testing.T) config.ACMEDNS {
	t.Helper()
	server := dnstest.Start(t, map[string]string{"example.org": "www A 127.0.0.1", "example.com": "_acme-challenge TXT theirs\n_acme-challenge.nas.lan CNAME delegated"})
	key := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "dns"}, Data: dnstest.Credentials()}
	must(c.kube.CoreV1().Secrets(metav1.NamespaceSystem).Create(t.Context(), key, metav1.CreateOptions{}))
	return config.ACMEDNS{Provider: config.DNSRFC2136, AuthFrom: key.Name, Nameserver: server, Resolvers: []string{server}, Zones: []string{"example.com"}}
}

// crash leaves a record, as a leader does that ends during an order.
func (c *cluster) crash(t *testing.T, settings config.ACMEDNS) *dnsRecords {
	t.Helper()
	records := newDNSRecords(c.kube)
	if err := records.add(t.Context(), must(records.provider(t.Context(), settings)), dns01.Record{Name: apexRecord, Value: "left"}); err != nil {
		t.Fatal(err)
	}
	dnstest.CheckValues(t, settings.Nameserver, apexRecord, "left", "theirs")
	return records
}

func TestCertificatesWithDNS01(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	dns := c.startBIND(t)
	settings := startPebble(t, c.port(), dns.Nameserver).settings
	settings.AuthFrom = "zerossl"
	c.publish(t, "example.com")
	stop := c.lead(t, settings)
	c.await(t, "example.com", "HTTP-01 fails", func(cert certificate) bool { return cert.Failure != nil })
	stop()

	records := c.crash(t, dns)
	settings.DNS = dns
	hosts := []string{"*.example.com", "example.com", "nas.lan.example.com", "www.example.org"}
	c.publish(t, append(hosts, app)...)
	defer c.lead(t, settings)()
	for _, host := range hosts {
		c.await(t, host, "the ACME server issues a certificate", func(cert certificate) bool { return cert.Server != "" && cert.leaf.DNSNames[0] == host })
	}
	if err := poll.Until(t.Context(), limit, func(ctx context.Context) error {
		if _, exists := stored(must(documents.List(ctx, c.kube, names.GatewayCertificates)))[app]; exists {
			return errors.New("a name below the wildcard has its own certificate")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	dnstest.CheckValues(t, dns.Nameserver, apexRecord, "theirs")
	dnstest.CheckValues(t, dns.Nameserver, "delegated.example.com")
	if left := must(records.list(t.Context())); len(left) > 0 {
		t.Errorf("records are still listed: %v", left)
	}
}

func TestACMEServerDecidesWithSplitDNS(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	dns := c.startBIND(t)
	public, lan := dns.Nameserver, dnstest.Start(t, map[string]string{"example.com": ""})
	settings := startPebble(t, c.port(), public).settings
	settings.AuthFrom, settings.DNS = "zerossl", dns
	controller := &Controller{client: c.kube}
	controller.reset()
	controller.records.propagationTimeout = time.Second
	place := func(name, written, read string) *change {
		settings.DNS.Nameserver, settings.DNS.Resolvers = written, []string{read}
		return controller.place(t.Context(), view{acme: settings}, order{host: host{name: name}})
	}
	if got := place(app, public, lan); got.obtained == nil {
		t.Errorf("a record that only the ACME server sees: %+v", got.failure)
	}
	got := place("shop.example.com", lan, public).failure
	if !strings.Contains(fmt.Sprint(got), "(unauthorized); before that, "+public+" did not have") || strings.Contains(got.Advice(app), "port 80") {
		t.Errorf("a record that only the LAN sees: %+v", got)
	}
}

func TestMissingCredentialsDoNotLengthenTheBackOff(t *testing.T) {
	t.Parallel()
	settings := config.ACME{Server: "https://127.0.0.1:1", DNS: config.ACMEDNS{Provider: config.DNSHook, AuthFrom: "dns"}}
	l, o := newLeader(t), order{host: host{name: app}}
	for range 3 {
		o.last.Failure = l.place(t.Context(), view{acme: settings}, o).failure
	}
	if f := o.last.Failure; f.Count != 1 || !strings.Contains(f.Reason, `"dns" not found`) {
		t.Errorf("the failure is %+v", f)
	}
}

func TestRemovalOfRecordsIsRetriedForAWeek(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	working := c.startBIND(t)
	broken := working
	broken.AuthFrom = "missing"
	records, began := c.crash(t, working), time.Now()
	for _, step := range []struct {
		settings config.ACMEDNS
		after    time.Duration
		want     int
	}{{broken, 0, 1}, {working, time.Minute, 1}, {broken, 6 * day, 1}, {config.ACMEDNS{}, 8 * day, 1}, {broken, 8 * day, 0}} {
		err := records.sweep(t.Context(), step.settings, began.Add(step.after))
		if left := must(records.list(t.Context())); err != nil || len(left) != step.want {
			t.Errorf("%+v: the list is %v: %v", step, left, err)
		}
	}
}
