package firewall

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Rules are the tables of a host.
type Rules []*table

type table struct {
	program      string // that changes it, such as nft or iptables-legacy
	family, name string
	chains       map[string]*chain
}

type chain struct {
	name     string
	hook     string // "" unless it is a base chain
	priority int
	drops    bool // by its policy
	rules    []rule
}

type rule struct {
	text       string
	conditions []condition
	verdict    string // accept, drop, return, jump, goto, or "" to continue
	target     string
}

// Block is a rule or a policy that drops a packet.
type Block struct {
	// Certain is false if the result depends on conditions that this package does not evaluate.
	Certain bool

	table       *table
	base, chain *chain
	rule        string // "" for the policy
	class       Class
}

// String names the rule and its place.
func (b Block) String() string {
	what := "the policy"
	if b.rule != "" {
		what = "the rule `" + b.rule + "`"
	}
	name := either(b.table.program == "nft", b.table.family+" "+b.table.name, b.table.name)
	return fmt.Sprintf("%s of chain %s in table %s (%s)", what, b.chain.name, name, b.manager())
}

// Blocks returns what drops the packets. A packet must pass each base chain, so it can have several.
func (r Rules) Blocks(packets ...Packet) (list []Block) {
	for _, p := range packets {
		for _, t := range r {
			if t.family == "inet" || t.family == p.family() {
				list = append(list, t.blocks(p)...)
			}
		}
	}
	return list
}

// Certain returns the blocks that are certain.
func Certain(list []Block) []Block {
	return slices.DeleteFunc(slices.Clone(list), func(b Block) bool { return !b.Certain })
}

func (t *table) blocks(p Packet) (list []Block) {
	for _, name := range slices.Sorted(maps.Keys(t.chains)) {
		base := t.chains[name]
		seen, passes := p.at(base)
		if !passes {
			continue
		}
		w := walk{table: t, fields: seen.fields()}
		if decided := w.follow(base, yes); !decided && base.drops {
			w.drop(base, "", yes)
		}
		if b := w.found; b != nil {
			b.table, b.base, b.class = t, base, seen.Class
			list = append(list, *b)
		}
	}
	return list
}

// walk is the way of a packet through a base chain.
type walk struct {
	table       *table
	fields      map[string]string
	mayHaveLeft bool // an earlier rule may have let the packet pass
	found       *Block
}

// follow reports whether a chain accepts or drops the packet. The kernel rejects loops of chains.
func (w *walk) follow(c *chain, reached truth) (decided bool) {
	if c == nil {
		return false
	}
	for _, r := range c.rules {
		match := yes
		for _, holds := range r.conditions {
			match = min(match, holds(w.fields))
		}
		if match == no {
			continue
		}
		applies, ends := min(match, reached), false
		switch r.verdict {
		case "drop":
			w.drop(c, r.text, applies)
			ends = true
		case "accept":
			w.mayHaveLeft, ends = true, true
		case "jump", "goto":
			ends = w.follow(w.table.chains[r.target], applies)
		}
		returns := r.verdict == "return" || r.verdict == "goto"
		last := ends || returns
		if last && match == yes {
			return ends
		}
		if returns {
			reached = maybe
		}
	}
	return false
}

func (w *walk) drop(c *chain, rule string, applies truth) {
	b := &Block{chain: c, rule: rule, Certain: applies == yes && !w.mayHaveLeft}
	if applies == maybe {
		b = cmp.Or(w.found, b)
	}
	w.found = b
}
