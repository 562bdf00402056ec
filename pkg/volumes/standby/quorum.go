package standby

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Voter is a server that has a vote.
type Voter struct {
	Name string
	Live bool
}

// checkQuorum returns why the other servers could not act on the death of the claim's node. Most of all
// servers must see it die, and most voters of etcd must store the promotion.
func (v View) checkQuorum() error {
	if !v.Died.IsZero() {
		return nil // they have just agreed on it, and the promotion itself needs etcd
	}
	var servers []Voter
	for _, m := range v.servers() {
		servers = append(servers, Voter{Name: m.Name, Live: m.Responds() || m.Answered})
	}
	if err := checkMajority(servers, v.Node, "servers"); err != nil {
		return err
	}
	if err := checkMajority(v.Voters, v.Node, "etcd"); err != nil {
		return err
	}
	return v.Undetected
}

// checkMajority returns an error unless most voters, if there are any, are live without one of them.
func checkMajority(voters []Voter, without, of string) error {
	live := 0
	var down []string
	for _, voter := range voters {
		switch {
		case voter.Name == without:
		case voter.Live:
			live++
		default:
			down = append(down, voter.Name)
		}
	}
	if len(voters) == 0 || 2*live > len(voters) {
		return nil
	}
	text := "no quorum of " + of + " would remain without its node"
	if len(down) > 0 {
		slices.Sort(down)
		text += " (not responding: " + strings.Join(down, ", ") + ")"
	}
	return hint.New(text, "repair or replace the other servers: kelp status shows them")
}
