package firewall

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// nftObject is an object in the output of nft --json, see libnftables-json(5).
type nftObject struct {
	Name, Chain, Type, Hook, Policy string
	Handle, Prio                    int
	Expr                            []statement
}

type nftSet struct {
	Name string
	Elem []expression
}

// statement has one key, which is its kind.
type statement map[string]json.RawMessage

// sets has the elements of named sets and maps, by their names with @.
type sets map[string][]expression

// parseNFTable returns a table from its listings as JSON, and as text with handles.
func parseNFTable(family, name, encoded, text string) (*table, error) {
	var listing struct {
		Nftables []struct {
			Chain, Rule *nftObject
			Set, Map    *nftSet
		}
	}
	if err := json.Unmarshal([]byte(encoded), &listing); err != nil {
		return nil, fmt.Errorf("decode table %s %s: %w", family, name, err)
	}
	t, named, texts := &table{program: "nft", family: family, name: name, chains: map[string]*chain{}}, sets{}, map[int]string{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "flags dormant" {
			return t, nil
		}
		before, handle, _ := strings.Cut(line, " # handle ")
		texts[number(handle)] = before
	}
	for _, o := range listing.Nftables {
		if s := cmp.Or(o.Set, o.Map); s != nil {
			named["@"+s.Name] = s.Elem
		}
		if c := o.Chain; c != nil && c.Type != "nat" {
			t.chains[c.Name] = &chain{name: c.Name, hook: c.Hook, priority: c.Prio, drops: c.Policy == "drop"}
		}
	}
	for _, o := range listing.Nftables {
		if o.Rule != nil && t.chains[o.Rule.Chain] != nil {
			c := t.chains[o.Rule.Chain]
			c.rules = append(c.rules, named.rules(rule{text: texts[o.Rule.Handle]}, o.Rule.Expr)...)
		}
	}
	return t, nil
}

// rules completes a rule with statements. A verdict map gives one rule for each element.
func (named sets) rules(r rule, statements []statement) []rule {
	for _, s := range statements {
		for kind, encoded := range s {
			var with struct {
				Op, Target             string
				Left, Right, Key, Data expression
				Inv                    bool
			}
			_ = json.Unmarshal(encoded, &with) // other statements have other forms
			switch kind {
			case "accept", "drop", "reject", "return", "jump", "goto":
				r.verdict, r.target = either(kind == "reject", "drop", kind), with.Target
			case "match":
				r.conditions = slices.Concat(r.conditions, named.match(with.Left, with.Op, with.Right))
			case "vmap":
				return named.verdictMap(r, with.Key, with.Data)
			case "limit":
				if with.Inv { // a single packet is below each limit
					return nil
				}
			case "counter", "log", "mangle":
			default:
				r.conditions = append(r.conditions, unknown)
			}
		}
	}
	return []rule{r}
}

func (named sets) verdictMap(start rule, key, data expression) (list []rule) {
	for _, element := range named.elements(data) {
		if pair := element.Set; len(pair) == 2 {
			r := start
			r.conditions = slices.Concat(r.conditions, named.match(key, "==", pair[0]))
			list = append(list, named.rules(r, []statement{pair[1].verdict})...)
		}
	}
	return list
}

func (named sets) elements(e expression) []expression {
	if list, found := named[e.word]; found {
		return list
	}
	if e.Set != nil {
		return e.Set
	}
	return []expression{e}
}

// match returns the conditions of a comparison, with those for the protocols that it implies.
func (named sets) match(left expression, op string, right expression) (list []condition) {
	keys := left.parts()
	for _, key := range keys {
		list = append(list, key.implied()...)
	}
	elements := named.elements(right)
	inSet := condition(func(fields map[string]string) truth {
		found := no
		for _, element := range elements {
			values, all := element.parts(), yes
			for i := range min(len(keys), len(values)) {
				all = min(all, compare(keys[i].field(), op, values[i].pattern())(fields))
			}
			found = max(found, all)
		}
		return found
	})
	return append(list, inSet.negatedIf(op == "!=" || op == "<" || op == ">"))
}

// compare returns the condition of an operator, or its opposite for !=, < and >.
func compare(field, op, pattern string) condition {
	switch {
	case pattern == "", field == "flags":
		return unknown
	case op == "<=", op == ">":
		return oneOf(field, "0"+through+pattern)
	case op == ">=", op == "<":
		return oneOf(field, pattern+through+"65535")
	case field == "l4proto":
		return oneOf(field, protocolName(pattern))
	}
	return oneOf(field, pattern)
}
