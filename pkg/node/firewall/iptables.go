package firewall

import (
	"regexp"
	"slices"
	"strings"
)

// iptablesPriorities has the tables that can drop packets.
var iptablesPriorities = map[string]int{"raw": -300, "mangle": -150, "filter": 0, "security": 50}

// parseIPTables returns the tables in the output of iptables-save.
func parseIPTables(program, family, text string) (tables Rules) {
	t := &table{chains: map[string]*chain{}}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		words := savedWord.FindAllString(line, -1)
		switch {
		case strings.HasPrefix(line, "*"):
			t = &table{program: program, family: family, name: line[1:], chains: map[string]*chain{}}
			if _, filters := iptablesPriorities[t.name]; filters {
				tables = append(tables, t)
			}
		case len(words) < 2:
		case line[0] == ':':
			c := &chain{name: words[0][1:], priority: iptablesPriorities[t.name], drops: words[1] == "DROP"}
			if words[1] != "-" {
				c.hook = strings.ToLower(c.name)
			}
			t.chains[c.name] = c
		case words[0] == "-A" && t.chains[words[1]] != nil:
			c := t.chains[words[1]]
			c.rules = append(c.rules, iptablesRule(words[2:]))
		}
	}
	return tables
}

var savedWord = regexp.MustCompile(`"(\\.|[^"\\])*"|\S+`)

func iptablesRule(words []string) rule {
	r := rule{text: strings.Join(words, " ")}
	for negated := false; len(words) > 0; {
		end := 1
		for end < len(words) && words[end] != "!" && words[end][0] != '-' {
			end++
		}
		option, value := words[0], strings.Join(words[1:end], " ")
		switch option {
		case "-j", "-g":
			r.verdict, r.target = either(option == "-j", "jump", "goto"), value // targets such as LOG are like empty chains
			if slices.Contains([]string{"ACCEPT", "DROP", "REJECT", "RETURN"}, value) {
				r.verdict = either(value == "REJECT", "drop", strings.ToLower(value))
			}
			return r
		case "!", "-m", "--comment", "--limit", "--limit-burst": // a single packet is below each limit
		default:
			r.conditions = append(r.conditions, iptablesCondition(option, value).negatedIf(negated))
		}
		negated, words = option == "!", words[end:]
	}
	return r
}

func iptablesCondition(option, value string) condition {
	list := strings.Split(strings.ReplaceAll(value, ":", through), ",")
	switch option {
	case "-s", "--src-range":
		return oneOf("saddr", strings.Replace(value, "-", through, 1))
	case "-d", "--dst-range":
		return oneOf("daddr", strings.Replace(value, "-", through, 1))
	case "-i", "-o":
		return oneOf(option[1:]+"ifname", strings.Replace(value, "+", "*", 1))
	case "-p":
		return oneOf("l4proto", protocolName(value))
	case "--sport", "--sports", "--dport", "--dports", "--length":
		return oneOf(strings.TrimSuffix(option[2:], "s"), list...)
	case "--ports":
		return oneOf("sport", list...).or(oneOf("dport", list...))
	case "--state", "--ctstate":
		return oneOf("ct state", list...).or(oneOf("ct status", list...))
	case "--src-type":
		return oneOf("fib saddr type", list...)
	case "--dst-type":
		return oneOf("fib daddr type", list...)
	case "--rt-type":
		return oneOf("rt type", value)
	case "--icmp-type", "--icmpv6-type":
		return oneOf("type", map[string]string{"any": "*", "8": "echo-request", "0": "echo-reply", "128": "echo-request", "129": "echo-reply"}[value])
	case "--tcp-flags":
		mask, set, _ := strings.Cut(value, " ")
		return tcpFlags(strings.Split(mask, ","), strings.Split(set, ","))
	}
	return unknown
}
