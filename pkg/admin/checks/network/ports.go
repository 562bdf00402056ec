package network

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// CheckOpenPorts lists these ports. Those of the gateway are meant for visitors, so they are only a note.
func CheckOpenPorts(e observe.Evidence) []issue.Issue {
	if len(e.OpenPorts) == 0 {
		return nil
	}
	f := issue.Issue{Level: issue.Note, Subject: issue.SubjectNetwork, Text: "ports are open although the firewall of this machine denies them"}
	example := e.OpenPorts[0]
	for _, p := range e.OpenPorts {
		if line := fmt.Sprintf("%d/%s: %s %s/%s", p.Port, strings.ToLower(string(p.Protocol)), p.Kind, p.Namespace, p.Name); !slices.Contains(f.Details, line) {
			f.Details = append(f.Details, line)
		}
		if p.Namespace != routing.Namespace && f.Level == issue.Note {
			f.Level = issue.Warning
			example = p
			f.Next = []string{"to close a port, give its Service the type ClusterIP, or remove the hostPort", "to limit its clients, set loadBalancerSourceRanges"}
		}
	}
	f.Cause = "their packets are forwarded to pods, so " + example.DeniedBy + " does not see them"
	return []issue.Issue{f}
}

// CheckHiddenListeners reports processes of the host whose port a Service has taken.
func CheckHiddenListeners(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	for _, l := range e.HiddenListeners {
		text := fmt.Sprintf("%s listens on port %d of this machine, but other machines do not reach it", cmp.Or(l.Command, "a process"), l.Address.Port())
		cause := fmt.Sprintf("the Service %s/%s has this port, and gets the connections", l.Service.Namespace, l.Service.Name)
		if !found.Has(text) { // it can have a socket for each IP family
			found.Add(text, issue.NewWarning(issue.SubjectNetwork, text, cause, "give the process or the Service another port", suggest.Describe("service", l.Service)))
		}
	}
	return found.Issues()
}
