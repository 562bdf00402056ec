package firewall

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	ufw       = "ufw"
	firewalld = "firewalld"
)

// manager returns the program with which a user overrides the block.
func (b Block) manager() string {
	hasUFW := b.table.chains["ufw-user-input"] != nil || b.table.chains["ufw6-user-input"] != nil
	afterUserRules := b.rule == "" || ufwChains.MatchString(b.chain.name)
	switch {
	case hasUFW && afterUserRules:
		return ufw
	case b.table.name == firewalld && b.class.From.IsValid(): // its zones match only sources
		return firewalld
	}
	return b.table.program
}

var ufwChains = regexp.MustCompile(`^ufw6?-(user|after|reject|skip)`)

// Command returns one line for a shell of root that allows the classes of the blocked packets.
func Command(blocks []Block) string {
	var commands []string
	reload, note := "", ""
	for _, b := range blocks {
		if slices.ContainsFunc(blocks, b.narrowerThan) {
			continue
		}
		if c := b.command(); !slices.Contains(commands, c) {
			commands = append(commands, c)
		}
		switch b.manager() {
		case firewalld:
			reload = " && firewall-cmd --reload"
		case b.table.program:
			note = " # also add this to the rules that the host loads at boot"
		}
	}
	return strings.Join(commands, " && ") + reload + note
}

func (b Block) narrowerThan(other Block) bool {
	wider := other.class == Class{From: b.class.From} || other.class == Class{To: b.class.To}
	return wider && other.base == b.base && other.class != b.class
}

func (b Block) command() string {
	c, t := b.class, b.table
	switch b.manager() {
	case firewalld:
		return "firewall-cmd --permanent --zone=trusted --add-source=" + c.From.String()
	case ufw:
		verb := map[string]string{"input": "prepend allow", "output": "prepend allow out", "forward": "route prepend allow"}[b.base.hook]
		return "ufw " + verb + c.format("from", "to", either(c.To.IsValid(), "", "to any ")+"port %d proto udp")
	case "nft":
		family := either(c.From.Addr().Is4() || c.To.Addr().Is4(), "ip", "ip6")
		match := c.format(family+" saddr", family+" daddr", "udp dport %d")
		return fmt.Sprintf("nft insert rule %s %s %s%s accept", t.family, printable.ShellWord(t.name), printable.ShellWord(b.base.name), match)
	}
	match := c.format("-s", "-d", "-p udp --dport %d")
	return fmt.Sprintf("%s%s -I %s%s -j ACCEPT", t.program, either(t.name == "filter", "", " -t "+t.name), b.base.name, match)
}

// format returns the class in the words of a program.
func (c Class) format(from, to, port string) string {
	network := func(word string, p netip.Prefix) string { return either(p.IsValid(), " "+word+" "+p.String(), "") }
	return network(from, c.From) + network(to, c.To) + either(c.UDPPort != 0, " "+fmt.Sprintf(port, c.UDPPort), "")
}
