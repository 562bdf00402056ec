package nodes

import (
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/pki"
)

// minCADays is the remaining validity at which a CA should be rotated. kelp does not do this by
// itself.
const minCADays = 180

// RenewalOverdue reports whether kelp should have renewed a certificate: it does when a third of
// the lifetime remains.
func RenewalOverdue(c pki.Status, now time.Time) bool {
	return c.NotAfter.Sub(now) < c.NotAfter.Sub(c.NotBefore)/4
}

// CheckCertificates reports certificates that are damaged, expired or expire soon.
func CheckCertificates(e observe.Evidence) []issue.Issue {
	if e.CertificatesErr != "" {
		return []issue.Issue{issue.NewProblem(issue.SubjectCertificates, "cannot read the certificates", e.CertificatesErr, suggest.Command("ls", "-l", e.Config.Paths().TLS))}
	}
	var list []issue.Issue
	var next pki.Status // that expires, CAs excluded
	for _, c := range e.Certificates {
		ca := c.Signer == ""
		if ca {
			list = append(list, checkCA(c)...)
		} else {
			list = append(list, checkCertificate(e, c)...)
		}
		expiresFirst := next.Name == "" || c.NotAfter.Before(next.NotAfter)
		if !ca && !c.NotAfter.IsZero() && expiresFirst {
			next = c
		}
	}
	if len(list) == 0 && next.Name != "" {
		list = append(list, issue.NewGood(issue.SubjectCertificates, "next expiry: %s, in %d days", next.Name, next.DaysLeft))
	}
	return list
}

// checkCA reports a CA that expires. The preflight checks report damaged ones.
func checkCA(c pki.Status) []issue.Issue {
	const rotate = "kelp certificate rotate-ca"
	switch {
	case c.NotAfter.IsZero():
	case c.DaysLeft < 0:
		return []issue.Issue{issue.NewProblem(issue.SubjectCertificates, fmt.Sprintf("CA %s expired %d days ago", c.Name, -c.DaysLeft), "", rotate)}
	case c.DaysLeft < minCADays:
		return []issue.Issue{issue.NewWarning(issue.SubjectCertificates, fmt.Sprintf("CA %s expires in %d days", c.Name, c.DaysLeft), "CAs are not rotated automatically", rotate)}
	}
	return nil
}

func checkCertificate(e observe.Evidence, c pki.Status) []issue.Issue {
	rotate := "kelp certificate rotate " + c.Name
	switch {
	case c.Damaged != "":
		return []issue.Issue{issue.NewProblem(issue.SubjectCertificates, fmt.Sprintf("certificate %s is damaged", c.Name), c.Damaged, rotate)}
	case c.NotAfter.IsZero(): // missing: kelp issues it at the next start
	case c.DaysLeft < 0:
		return []issue.Issue{issue.NewProblem(issue.SubjectCertificates, fmt.Sprintf("certificate %s expired %d days ago", c.Name, -c.DaysLeft), notRenewed(e), rotate)}
	case RenewalOverdue(c, e.Now):
		return []issue.Issue{issue.NewWarning(issue.SubjectCertificates, fmt.Sprintf("certificate %s expires in %d days", c.Name, c.DaysLeft), notRenewed(e), rotate)}
	case c.NotBefore.After(e.Now):
		return []issue.Issue{issue.NewProblem(issue.SubjectCertificates, fmt.Sprintf("certificate %s is not valid before %s", c.Name, c.NotBefore.Format(time.RFC3339)), "the clock of this machine is behind, or was ahead when the certificate was issued", "timedatectl", "if the clock is correct: "+rotate)}
	}
	return nil
}

// notRenewed returns why kelp did not renew a certificate in time.
func notRenewed(e observe.Evidence) string {
	if e.Status == nil {
		return "certificates are not renewed, because " + observe.KelpState(e)
	}
	return e.Component(names.CertificateRenewal).LastError
}
