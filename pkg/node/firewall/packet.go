package firewall

import (
	"net/netip"
	"strconv"
)

// ClientPort stands for the source port of any connection.
const ClientPort = 45678

// Packet is a packet on its way through the host.
type Packet struct {
	// Protocol is tcp, udp, or icmp for an echo in either IP family.
	Protocol string
	From, To netip.AddrPort
	// Service is the destination before the host translates it, if it does.
	Service netip.AddrPort
	// In and Out are interfaces. "" is the host itself.
	In, Out string
	// Length is the size in bytes, or 0 for a small packet.
	Length int
	// Class is the traffic that a command allows for the sake of this packet.
	Class Class

	reply bool
}

// Class is a kind of traffic. Its empty fields match all packets.
type Class struct {
	From, To netip.Prefix
	UDPPort  uint16
}

// WithReply returns the packet and its reply.
func (p Packet) WithReply() []Packet {
	r := p
	r.From, r.To, r.In, r.Out, r.reply = p.To, p.From, p.Out, p.In, true
	r.Class = Class{From: p.Class.To, To: p.Class.From}
	return []Packet{p, r}
}

// translationPriority is the priority at which the hook prerouting changes destinations.
const translationPriority = -100

// at returns the packet as a base chain sees it, and whether it gets there.
func (p Packet) at(c *chain) (_ Packet, passes bool) {
	switch c.hook {
	case "prerouting":
		if p.Service.IsValid() && !p.reply && c.priority < translationPriority {
			p.To = p.Service
			if p.Class.From.IsValid() {
				p.Class.To = netip.Prefix{}
			}
		}
		return p, p.In != ""
	case "input":
		return p, p.Out == ""
	case "forward":
		return p, p.In != "" && p.Out != ""
	case "output":
		return p, p.In == ""
	case "postrouting":
		return p, p.Out != ""
	}
	return p, false
}

func (p Packet) family() string { return either(p.To.Addr().Is4(), "ip", "ip6") }

// fields returns what conditions can match, by the names of nftables.
func (p Packet) fields() map[string]string {
	const small = 60
	is4 := p.To.Addr().Is4()
	f := map[string]string{
		"nfproto": either(is4, "ipv4", "ipv6"), "ether type": p.family(), "l4proto": p.Protocol,
		"saddr": p.From.Addr().String(), "sport": strconv.Itoa(int(p.From.Port())),
		"daddr": p.To.Addr().String(), "dport": strconv.Itoa(int(p.To.Port())),
		"iifname": p.In, "oifname": p.Out, "length": strconv.Itoa(max(p.Length, small)), "pkttype": "host",
		"ct state":       either(p.reply, "established", "new"),
		"ct direction":   either(p.reply, "reply", "original"),
		"ct status":      either(p.Service.IsValid(), "dnat", ""),
		"fib saddr type": either(p.In == "", "local", "unicast"),
		"fib daddr type": either(p.Out == "", "local", "unicast"),
		"fib oif":        "true",
		"rt type":        "",
		"flags":          either(p.reply, "syn,ack", "syn"),
	}
	if p.Protocol == "icmp" {
		f["l4proto"], f["type"] = either(is4, "icmp", "ipv6-icmp"), either(p.reply, "echo-reply", "echo-request")
	}
	return f
}

func either(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}
