// Package firewall reads the packet filter rules that other programs have set on the host, finds those
// that drop a packet, and returns the commands that allow it. It changes nothing.
//
// It evaluates the rules itself, because the kernel traces only packets that exist: not those of
// visitors, and none before kelp has started.
package firewall
