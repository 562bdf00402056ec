package peers

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// Message returns the text for the status of the component.
func (p *Prober) Message() string {
	if !p.enabled.On() {
		return "disabled"
	}
	avoided, _ := p.AvoidedNodes()
	never, _ := p.unanswered()
	var silent, unserved []string
	for _, name := range sets.List(avoided) {
		switch {
		case p.State(name) != Silent:
			unserved = append(unserved, name)
		case !slices.Contains(never, name):
			silent = append(silent, name)
		}
	}
	switch {
	case len(silent) > 0:
		return "no response from " + firstFew(silent)
	case len(unserved) > 0:
		return "no response from the pods on " + firstFew(unserved)
	case len(never) > 0:
		return "never got a response from " + firstFew(never)
	}
	return ""
}

// CheckAnswers returns an error if other nodes are ready, but none has ever answered.
func (p *Prober) CheckAnswers() error {
	nodes, anyAnswer := p.unanswered()
	if anyAnswer || len(nodes) == 0 {
		return nil
	}
	return fmt.Errorf("no node has ever answered the probes of this machine, so it cannot notice the loss of %s", firstFew(nodes))
}

// unanswered is like the method of table, but returns only ready nodes.
func (p *Prober) unanswered() (nodes []string, anyAnswer bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	nodes, anyAnswer = p.table.unanswered()
	return slices.DeleteFunc(nodes, func(name string) bool { return !nodefacts.Ready(p.nodes[name]) }), anyAnswer
}

func firstFew(names []string) string {
	const shown = 5
	if len(names) > shown {
		return strings.Join(names[:shown], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}
