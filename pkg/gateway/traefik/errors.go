package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

type errorPages struct {
	Status              []intstr.IntOrString `json:"status"`
	StatusRewrites      map[string]int       `json:"statusRewrites"`
	Query               string               `json:"query"`
	ErrorRequestHeaders []string             `json:"errorRequestHeaders"`
	Service             struct {
		Reference
		Kind           string             `json:"kind"`
		Port           intstr.IntOrString `json:"port"`
		Scheme         string             `json:"scheme"`
		PassHostHeader *bool              `json:"passHostHeader"`
	} `json:"service"`
}

// addTo adds no step if the Middleware is invalid. Clients then get the original responses.
func (o *errorPages) addTo(c *chain) error {
	page := &routing.ErrorPage{URI: "/" + strings.TrimPrefix(o.Query, "/"), OnlyHeaders: o.ErrorRequestHeaders, PassHost: o.Service.PassHostHeader == nil || *o.Service.PassHostHeader}
	var invalid error
	err := o.setService(c, page)
	if page.Statuses, invalid = o.statuses(); err != nil || invalid != nil {
		c.problemf("errors has no effect: %s", strings.ReplaceAll(errors.Join(err, invalid).Error(), "\n", ", "))
		return nil
	}
	return c.step(nil, routing.Step{Optional: true, ErrorPage: page})
}

// statuses returns the ranges that get a page. Those with another status are first.
func (o *errorPages) statuses() ([]routing.StatusRange, error) {
	var rewritten, caught []routing.StatusRange
	for _, text := range o.Status {
		r, err := parseRange(text.String())
		if err != nil {
			return nil, err
		}
		caught = append(caught, r)
	}
	if len(caught)*len(o.StatusRewrites) > maxRanges {
		return nil, fmt.Errorf("status and statusRewrites have more than %d combinations", maxRanges)
	}
	for _, text := range slices.Sorted(maps.Keys(o.StatusRewrites)) {
		r, err := parseRange(text)
		if r.Status = o.StatusRewrites[text]; err != nil || r.Status < http.StatusOK || r.Status > 599 {
			return nil, fmt.Errorf("statusRewrites has an invalid status for %q", text)
		}
		for _, c := range caught {
			if from, to := max(c.From, r.From), min(c.To, r.To); from <= to {
				rewritten = append(rewritten, routing.StatusRange{From: from, To: to, Status: r.Status})
			}
		}
	}
	return append(rewritten, caught...), nil
}

// maxRanges limits the combinations of status and statusRewrites.
const maxRanges = 1000

// parseRange parses a text such as 404 or 500-599.
func parseRange(text string) (routing.StatusRange, error) {
	first, last, isRange := strings.Cut(text, "-")
	if !isRange {
		last = first
	}
	from, _ := strconv.Atoi(first) // 0 is invalid
	to, _ := strconv.Atoi(last)
	if from < http.StatusOK || to < from {
		return routing.StatusRange{}, fmt.Errorf("%q is not a status or a range such as 500-599", text)
	}
	return routing.StatusRange{From: from, To: to}, nil
}

// setService sets the Service with the pages.
func (o *errorPages) setService(c *chain, page *routing.ErrorPage) error {
	s, namespace := o.Service, cmp.Or(o.Service.Namespace, c.current.Namespace)
	port := intstr.Parse(s.Port.String())
	if cmp.Or(s.Kind, "Service") != "Service" || len(validation.IsDNS1123Label(s.Name)) > 0 {
		return fmt.Errorf("%q is not a Service of Kubernetes", s.Name)
	}
	if err := c.CheckReference(Referrer{MiddlewareKind, c.current.Namespace}, namespace, s.Name); err != nil {
		return err
	}
	found := c.Service(namespace, s.Name)
	switch {
	case found == nil && !c.AssumeServices:
		return fmt.Errorf("the Service %s does not exist", s.Name)
	case found == nil:
	case found.Spec.Type == corev1.ServiceTypeExternalName: // it can name a Service of another namespace
		return fmt.Errorf("the Service %s has the type ExternalName: use one with pods", s.Name)
	default:
		i := slices.IndexFunc(found.Spec.Ports, func(p corev1.ServicePort) bool {
			named := p.Name != "" && p.Name == port.StrVal
			selected := named || p.Port == port.IntVal
			return selected && cmp.Or(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
		})
		if i < 0 {
			return fmt.Errorf("the Service %s has no port %s", s.Name, port.String())
		}
		port.IntVal = found.Spec.Ports[i].Port
		page.Backend = &routing.Backend{Namespace: namespace, Service: s.Name, PortName: found.Spec.Ports[i].Name}
	}
	switch {
	case found == nil && port.Type == intstr.String: // only the cluster knows its number
	case port.IntVal <= 0:
		return fmt.Errorf("the port %s is not valid", port.String())
	case s.Scheme != "http" && (s.Scheme != "" || port.IntVal == 443):
		return fmt.Errorf("the Service %s needs the scheme http", s.Name)
	}
	page.Origin = fmt.Sprintf("http://%s.%s.svc:%d", s.Name, namespace, port.IntVal)
	return nil
}
