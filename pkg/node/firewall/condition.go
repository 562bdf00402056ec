package firewall

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// truth is the result of a condition. Several conditions have the smallest of their results.
type truth int

const (
	no truth = iota
	maybe
	yes
)

// condition matches the fields of a packet.
type condition func(fields map[string]string) truth

// unknown stands for the conditions that this package does not evaluate, such as marks.
func unknown(map[string]string) truth { return maybe }

func (c condition) negatedIf(negated bool) condition {
	if !negated {
		return c
	}
	return func(fields map[string]string) truth { return yes - c(fields) }
}

func (c condition) or(other condition) condition {
	return func(fields map[string]string) truth { return max(c(fields), other(fields)) }
}

// oneOf returns the condition that a field matches one of some patterns.
func oneOf(field string, patterns ...string) condition {
	return func(fields map[string]string) truth {
		value, known := fields[field]
		if !known {
			return maybe
		}
		if slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, value) }) {
			return yes
		}
		return no
	}
}

// through separates the ends of a range in a pattern.
const through = ".."

// matches reports whether a value matches a network, a range, a name that ends with *, or a word.
func matches(pattern, value string) bool {
	address, _ := netip.ParseAddr(value)
	if network, err := netip.ParsePrefix(pattern); err == nil {
		return network.Contains(address)
	}
	if start, wildcard := strings.CutSuffix(pattern, "*"); wildcard {
		return strings.HasPrefix(value, start)
	}
	low, high, isRange := strings.Cut(pattern, through)
	if !isRange {
		return strings.EqualFold(pattern, value)
	}
	if address.IsValid() {
		first, _ := netip.ParseAddr(low)
		last, _ := netip.ParseAddr(high)
		return first.Compare(address) <= 0 && address.Compare(last) <= 0
	}
	return number(low) <= number(value) && number(value) <= number(high)
}

func number(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

// tcpFlags returns the condition that exactly some flags of a mask are set.
func tcpFlags(mask, set []string) condition {
	return func(fields map[string]string) truth {
		for _, flag := range mask {
			if strings.Contains(fields["flags"], strings.ToLower(flag)) != slices.Contains(set, flag) {
				return no
			}
		}
		return yes
	}
}

// protocolName returns one name for each protocol of a Packet. Hosts without /etc/protocols print numbers.
func protocolName(text string) string {
	if name, found := map[string]string{"1": "icmp", "6": "tcp", "17": "udp", "58": "ipv6-icmp", "icmpv6": "ipv6-icmp"}[text]; found {
		return name
	}
	return text
}
