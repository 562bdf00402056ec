package pki

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

// Found is what exists on disk for one entry.
type Found struct {
	Chain   []*x509.Certificate // the certificate first; nil if the file does not exist
	Key     crypto.Signer       // nil if the file does not exist
	CertErr error               // why the certificate file is invalid
	KeyErr  error               // why the key file is invalid
	Mode    fs.FileMode         // the permissions of both files combined
}

// missing reports whether neither file exists.
func (f Found) missing() bool {
	return f.Chain == nil && f.Key == nil && f.CertErr == nil && f.KeyErr == nil
}

// Action is a certificate to issue, and the reason.
type Action struct {
	Entry  Entry
	Reason string
	NewKey bool // generate a key even if there is one
}

// Plan returns what to issue, CAs first. It returns an error if a CA exists but is invalid:
// replacing it would cut off everything that trusts it.
func Plan(table []Entry, found map[string]Found, now time.Time) ([]Action, error) {
	var actions []Action
	var problems []error
	made := map[string]bool{}
	for _, e := range table {
		if e.Usage != CA {
			continue
		}
		f := found[e.Name]
		if f.missing() {
			made[e.Name] = true
			actions = append(actions, Action{Entry: e, Reason: "missing", NewKey: true})
			continue
		}
		if err := usable(e, f, now); err != nil {
			problems = append(problems, err)
		}
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	for _, e := range table {
		if e.Usage == CA {
			continue
		}
		f := found[e.Name]
		reason := ""
		if made[e.Signer] {
			reason = "CA is new"
		} else {
			reason = due(e, f, found[e.Signer], now)
		}
		if reason != "" {
			newKey := f.Key == nil || f.Mode&0o077 != 0
			actions = append(actions, Action{Entry: e, Reason: reason, NewKey: newKey})
		}
	}
	return actions, nil
}

// usable returns an error if a CA on disk is invalid.
func usable(e Entry, f Found, now time.Time) error {
	const restore = "restore it from a backup, or remove both files, which a server then takes from a snapshot"
	switch {
	case f.CertErr != nil:
		return fmt.Errorf("CA %s: %w; %s", e.Name, f.CertErr, restore)
	case f.KeyErr != nil:
		return fmt.Errorf("CA %s: %w; %s", e.Name, f.KeyErr, restore)
	case f.Chain == nil:
		return fmt.Errorf("CA %s: certificate %s is missing, but its key exists; %s", e.Name, e.Files.Cert, restore)
	case f.Key == nil:
		return fmt.Errorf("CA %s: key %s is missing, but its certificate exists; %s", e.Name, e.Files.Key, restore)
	case !matches(f):
		return fmt.Errorf("CA %s: key %s does not match certificate %s; %s", e.Name, e.Files.Key, e.Files.Cert, restore)
	case !f.Chain[0].IsCA:
		return fmt.Errorf("CA %s: %s is not a CA certificate", e.Name, e.Files.Cert)
	case now.Before(f.Chain[0].NotBefore):
		return fmt.Errorf("CA %s is valid from %s, but the system clock is at %s: set the clock", e.Name, f.Chain[0].NotBefore.Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case now.After(f.Chain[0].NotAfter):
		return fmt.Errorf("CA %s expired at %s: replace its certificate and key", e.Name, f.Chain[0].NotAfter.Format(time.RFC3339))
	}
	return nil
}

// dueForRenewal is the reason to renew a certificate before it expires.
const dueForRenewal = "less than a third of its validity remains"

// due returns why a leaf certificate has to be issued, "" if it does not.
func due(e Entry, f, ca Found, now time.Time) string {
	switch {
	case f.missing():
		return "missing"
	case f.CertErr != nil || f.KeyErr != nil:
		return "invalid file"
	case f.Chain == nil:
		return "certificate is missing"
	case f.Key == nil:
		return "key is missing"
	case !matches(f):
		return "key does not match"
	case f.Mode&0o077 != 0:
		return fmt.Sprintf("mode was %04o", f.Mode)
	}
	c := f.Chain[0]
	switch {
	case c.CheckSignatureFrom(ca.Chain[0]) != nil:
		return "CA changed"
	case now.After(c.NotAfter):
		return "expired"
	case now.Before(c.NotBefore):
		return "not valid yet"
	case c.NotAfter.Sub(now) < c.NotAfter.Sub(c.NotBefore)/3:
		return dueForRenewal
	case c.Subject.CommonName != e.CN || !sameSet(c.Subject.Organization, e.Groups):
		return "subject changed"
	case !sameSet(c.DNSNames, e.DNS) || !sameSet(addresses(c.IPAddresses), config.Texts(e.IPs)):
		return "names changed"
	case !sameSet(c.ExtKeyUsage, extKeyUsage(e.Usage)):
		return "usage changed"
	}
	return ""
}

// renewAt returns the time at which a certificate is due for renewal.
func renewAt(c *x509.Certificate) time.Time {
	return c.NotAfter.Add(-c.NotAfter.Sub(c.NotBefore) / 3)
}

func matches(f Found) bool {
	public, ok := f.Chain[0].PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(f.Key.Public())
}

func sameSet[T cmp.Ordered](a, b []T) bool {
	a, b = slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))
	return slices.Equal(a, b)
}

func addresses(ips []net.IP) []string {
	var found []string
	for _, ip := range ips {
		if a, ok := netip.AddrFromSlice(ip); ok {
			found = append(found, a.Unmap().String())
		}
	}
	return found
}

func extKeyUsage(u Usage) []x509.ExtKeyUsage {
	switch u {
	case Client:
		return []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	case Serving:
		return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	case Peer:
		return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	return nil
}
