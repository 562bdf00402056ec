package traefik

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

type sourceCriterion struct {
	IPStrategy        *ipStrategy `json:"ipStrategy"`
	RequestHeaderName string      `json:"requestHeaderName"`
	RequestHost       bool        `json:"requestHost"`
}

// limit returns a limit that groups the requests by the criterion, or else by a key.
func (s sourceCriterion) limit(c *chain, key routing.Template) *routing.RateLimit {
	switch {
	case s.IPStrategy != nil:
		if err := s.IPStrategy.check(); err != nil {
			c.problemf("%s", err)
		}
		key = ""
	case s.RequestHeaderName != "":
		key = routing.Template("${http_" + s.RequestHeaderName + "}")
	case s.RequestHost:
		key = "${host}"
	}
	return &routing.RateLimit{Name: c.current.Namespace + "/" + c.current.Name, Key: key, Status: http.StatusTooManyRequests}
}

type rateLimit struct {
	Average         int                `json:"average"`
	Period          intstr.IntOrString `json:"period"`
	Burst           int                `json:"burst"`
	SourceCriterion sourceCriterion    `json:"sourceCriterion"`
}

func (o *rateLimit) addTo(c *chain) error {
	text := o.Period.String()
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	period, err := time.ParseDuration(text)
	if err != nil || period < 0 {
		return fmt.Errorf("the period %q is not a duration such as 1m", o.Period.String())
	}
	if o.Average <= 0 { // no limit
		return nil
	}
	l := o.SourceCriterion.limit(c, "")
	l.Requests, l.Period, l.Burst = o.Average, cmp.Or(period, time.Second), o.Burst
	return c.step(nil, routing.Step{RateLimit: l})
}

type inFlightReq struct {
	Amount          int             `json:"amount"`
	SourceCriterion sourceCriterion `json:"sourceCriterion"`
}

func (o *inFlightReq) addTo(c *chain) error {
	l := o.SourceCriterion.limit(c, "${host}")
	l.Requests = o.Amount
	return c.step(nil, routing.Step{RateLimit: l})
}

type buffering struct {
	MaxRequestBodyBytes  int64 `json:"maxRequestBodyBytes"`
	MaxResponseBodyBytes int64 `json:"maxResponseBodyBytes"`
	// The gateway streams bodies.
	MemRequestBodyBytes  int64 `json:"memRequestBodyBytes"`
	MemResponseBodyBytes int64 `json:"memResponseBodyBytes"`
}

func (o *buffering) addTo(c *chain) error {
	if o.MaxResponseBodyBytes > 0 {
		c.problemf("maxResponseBodyBytes has no effect")
	}
	if o.MaxRequestBodyBytes <= 0 {
		return nil
	}
	return c.step(nil, routing.Step{MaxBodySize: o.MaxRequestBodyBytes})
}

type compress struct {
	ExcludedContentTypes []string `json:"excludedContentTypes"`
	IncludedContentTypes []string `json:"includedContentTypes"`
	MinResponseBodyBytes int      `json:"minResponseBodyBytes"`
	Encodings            []string `json:"encodings"`
}

func (o *compress) addTo(c *chain) error {
	if len(o.Encodings) > 0 && !slices.Contains(o.Encodings, "gzip") {
		c.problemf("compress has no effect, because only the encoding gzip is supported")
		return nil
	}
	return c.step(nil, routing.Step{Compress: &routing.Compress{
		MinSize: cmp.Or(o.MinResponseBodyBytes, 1024), Types: o.IncludedContentTypes, ExcludedTypes: o.ExcludedContentTypes,
	}})
}
