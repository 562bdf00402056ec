package table

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestShadowsNameWhatTakesTheRequests(t *testing.T) {
	t.Parallel()
	ruleFor := func(kind routing.MatchType, value string, priority int64) routing.Rule {
		return routing.Rule{Priority: priority, Matches: []routing.Match{{Path: &routing.ValueMatch{Type: kind, Value: value}}}}
	}
	root := ruleFor(routing.Prefix, "/", 0)
	api := ruleFor(routing.Prefix, "/api", 0)
	passes := root
	passes.Passthrough = true
	for name, c := range map[string]struct {
		older, newer routing.Rule
		want         []Precedence
	}{
		"same path":       {root, root, []Precedence{ByAge}},
		"longer path":     {root, api, nil},
		"exact path":      {ruleFor(routing.Exact, "/api", 0), api, nil},
		"one method":      {routing.Rule{Matches: []routing.Match{{Method: "GET"}}}, root, nil},
		"default backend": {root, routing.Rule{}, []Precedence{ByAge}},
		"expression":      {ruleFor(routing.RegularExpression, "/api.*", 0), api, []Precedence{ByExpression}},
		"one alternative": {api, ruleFor(routing.RegularExpression, "/(api|shop)", 0), nil},
		"priority":        {ruleFor(routing.Prefix, "/", 9), ruleFor(routing.Prefix, "/api", 1), []Precedence{ByPriority}},
		"passthrough":     {passes, api, []Precedence{ByConnection}},
	} {
		routes := map[string]*routing.Route{}
		for i, rule := range []routing.Rule{c.older, c.newer} {
			id := strconv.Itoa(i)
			rule.Backends = []routing.Backend{{Service: id}}
			routes[id] = &routing.Route{
				Kind: "Ingress", Name: id, Created: time.Unix(int64(i), 0), Rules: []routing.Rule{rule},
				Attachments: []routing.Attachment{{Hostnames: []string{"*.example.com"}}},
			}
		}
		var got []Precedence
		for _, s := range Shadows([]*routing.Listener{{Port: 443, Protocol: routing.HTTPS}}, routes) {
			got = append(got, s.Why)
			if s.Winner.Name != "0" || s.Host != "*.example.com" || s.SameBackends {
				t.Errorf("%s: got %+v", name, s)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
