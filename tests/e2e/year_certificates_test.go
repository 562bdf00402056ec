//go:build e2e && year

package e2e

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// kelp renews a certificate when a third of its life is left. Agents look every ten minutes, and clients
// can take five more to load the new one.
const (
	plantedAge  = 5 * time.Minute
	plantedRest = 16 * time.Minute
)

const listLeaves = "ls " + scenario.DataDir + "/*/tls/*.crt | grep -v -- -ca"

// plantedMachine has started with certificates that expire soon.
type plantedMachine struct {
	*scenario.Server
	expiry time.Time
	starts int // of kelp
}

// plantCertificates signs each certificate again with other dates, and lets kelp start with them.
func (y *year) plantCertificates(t *testing.T) {
	for _, s := range y.all {
		s.MustStopKelp(t)
		expiry := time.Now().Add(plantedRest)
		files := strings.Fields(s.MustShell(t, listLeaves))
		for _, file := range files {
			s.MustWriteFile(t, file, y.signUntil(t, readCertificate(t, s, file), expiry))
			s.MustShell(t, "chmod 600 "+file)
		}
		s.MustStartKelp(t)
		for _, file := range files {
			if readCertificate(t, s, file).NotAfter.After(expiry) {
				t.Fatalf("%s has replaced %s at its start", s.Name, file)
			}
		}
		logNow(t, len(files), "certificates of", s.Name, "expire at", expiry.Format(time.TimeOnly))
		y.planted = append(y.planted, plantedMachine{Server: s, expiry: expiry, starts: s.KelpStarts(t)})
	}
}

func readCertificate(t *testing.T, s *scenario.Server, file string) *x509.Certificate {
	block, _ := pem.Decode([]byte(s.MustShell(t, "cat "+file)))
	if block == nil {
		t.Fatalf("%s has no certificate", file)
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return certificate
}

func (y *year) signUntil(t *testing.T, c *x509.Certificate, expiry time.Time) string {
	cas := []string{"server-ca", "client-ca", "kubelet-ca", "request-header-ca", "etcd-ca"}
	i := slices.IndexFunc(cas, func(name string) bool { return strings.Contains(c.Issuer.CommonName, name) })
	if i < 0 {
		t.Fatalf("%s has the issuer %s", c.Subject, c.Issuer)
	}
	ca := y.servers[0].KeyPair(t, cas[i])
	c.NotBefore = expiry.Add(-plantedAge - plantedRest)
	c.NotAfter = expiry
	signed, err := x509.CreateCertificate(rand.Reader, c, ca.Leaf, c.PublicKey, ca.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
}

func (y *year) outliveCertificates(t *testing.T, _ *scenario.Server) {
	expiry := y.planted[len(y.planted)-1].expiry
	scenario.WaitUntilElapsed(t, time.Now(), time.Until(expiry))
	logNow(t, "all certificates have expired")
	for _, m := range y.planted {
		for file := range strings.FieldsSeq(m.MustShell(t, listLeaves)) {
			if readCertificate(t, m.Server, file).NotAfter.Before(expiry.Add(time.Hour)) {
				t.Fatalf("%s has not renewed %s", m.Name, file)
			}
		}
	}
	y.awaitWrite(t)
	y.awaitBackup(t, expiry)
	y.awaitDatabase(t)
	for _, s := range y.servers {
		checkReachesKubelets(t, s)
	}
	for _, m := range y.planted {
		if m.KelpStarts(t) != m.starts {
			t.Errorf("kelp on %s has restarted", m.Name)
		}
		for line := range strings.Lines(m.Log(t)) {
			if strings.Contains(line, "certificate has expired") || strings.Contains(line, "expired certificate") {
				t.Errorf("something still uses an old certificate: %s logs %s", m.Name, line)
				break
			}
		}
	}
}

// checkReachesKubelets reads logs and metrics of each node, and runs a command in the database.
func checkReachesKubelets(t *testing.T, s *scenario.Server) {
	for pod := range strings.FieldsSeq(s.MustKubectl(t, "-n", "kelp-gateway", "get", "pods", "-o", "name")) {
		expectIn(t, s.MustKubectl(t, "-n", "kelp-gateway", "logs", "--since=1m", pod), scenario.WordPressHost)
	}
	expectIn(t, s.MustKubectl(t, "-n", "wordpress", "exec", "mariadb-0", "--", "cat", "/etc/hostname"), "mariadb-0")
	s.AwaitOutput(t, "kelp kubectl top nodes --no-headers | grep -c %", "4")
}
