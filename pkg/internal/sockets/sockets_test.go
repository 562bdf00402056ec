package sockets

import "testing"

func TestParseSocket(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode":                                           "",
		"   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 23456 1 0 100 0 0 10 0":                          "127.0.0.1:8080 23456",
		"   0: 0100007F:1F90 0100007F:A0B2 01 00000000:00000000 00:00000000 00000000     0        0 23457 1 0 100 0 0 10 0":                          "",
		"   1: 00000000000000000000000000000000:192B 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 99 1 0 100": "[::]:6443 99",
		"   2: 0000000000000000FFFF00000100007F:2811 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 98 1 0 100": "127.0.0.1:10257 98",
	} {
		l, ok := parse(line, accepting["tcp"])
		got := ""
		if ok {
			got = l.Address.String() + " " + l.Inode
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
