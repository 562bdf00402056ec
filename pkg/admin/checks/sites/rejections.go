package sites

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// checkRejections tells of a site that turns visitors away. That can be intended, and one visitor can cause
// it, so these findings are notes and change no verdict.
func (x *backends) checkRejections(w objects.Website) (notes []issue.Issue) {
	for _, reason := range []routing.Reason{routing.AddressDenied, routing.BodyTooLarge, routing.CertificateDenied, routing.RateLimited} {
		if count := x.Traffic.Errors[ID(w.Report)][reason]; count > 0 {
			text := fmt.Sprintf("rejected %d of its requests in the last %.0f minutes", count, routing.ErrorWindow.Minutes())
			notes = append(notes, newNote(text, "the gateway reports "+describeReason(reason), Describe(w.Report)))
		}
	}
	rejected := x.Traffic.Outcomes[ID(w.Report)].Rejected
	pods := x.readyPods(w)
	if rejected.Count == 0 || len(pods) == 0 {
		return notes
	}
	advice := "if that is not intended, check which host names, proxies and protocols the application accepts"
	if rejected.Status == http.StatusNotFound {
		advice = "if these pages should exist, compare the paths and rewrites of the site with the paths that the application serves"
	}
	text := fmt.Sprintf("has answered %d requests in a row with the status %d", rejected.Count, rejected.Status)
	f := newNote(text, "the requests reach the application, which sends this status", advice, Describe(w.Report))
	f.Page = x.errorPage(w, rejected.Status)
	return append(notes, f.WithLogsOf(pods[0]))
}

func newNote(text, cause string, next ...string) issue.Issue {
	return issue.Issue{Level: issue.Note, Subject: issue.SubjectServices, Text: text, Cause: cause, Next: next}
}

// errorPage returns where the doctor can read what visitors see, or nil. Users can put any address into an
// EndpointSlice, so it must be that of the pod, and in the pod network.
func (x *backends) errorPage(w objects.Website, status int) *issue.PageSource {
	if len(w.Backends) != 1 || status == routing.StatusUnanswered {
		return nil
	}
	for _, to := range w.Backends[0].Endpoints {
		pod := x.pods.Pod(w.Backends[0].Namespace, to.Pod)
		ip, _ := netip.ParseAddr(to.IP) // no network contains an invalid one
		inPodNetwork := slices.ContainsFunc(x.Config.Network.ClusterCIDRs, func(n netip.Prefix) bool { return n.Contains(ip) })
		if !to.Ready || !inPodNetwork || pod == nil || pod.Status.PodIP != to.IP {
			continue
		}
		page := &issue.PageSource{Address: netip.AddrPortFrom(ip, uint16(to.Port)), Status: status}
		if len(w.Hosts) > 0 && w.Hosts[0].Name != objects.AnyHost {
			page.Host = strings.Replace(w.Hosts[0].Name, "*", "www", 1)
		}
		return page
	}
	return nil
}
