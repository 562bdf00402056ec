package main

import (
	"bytes"
	"errors"
	"regexp"
)

// Upstream (BusyBox 1.35 of Debian 12): wget is built without timeouts, but still parses -T as a
// number, and stores that number through a null pointer. Remove it when kelp no longer builds on
// Debian 12. TestWgetAcceptsTimeout runs the program.
//
// A wrapper in the image would not help, because Debian's shell runs its applets without looking at
// PATH. So two tables of options are changed. They are the same text on each architecture.
var (
	// withTimeouts is a part of the long options of a wget that has timeouts.
	withTimeouts = []byte("user-agent\x00\x01Utimeout\x00\x01T")
	// shortOptions matches the option string and the constraints that follow it. The plus sign marks a
	// number. Without it, BusyBox discards the value, as it does for -t.
	shortOptions = regexp.MustCompile(`(\^cqSO:o:P:Y:U:T:)\+(t:n::\x00[^\x00]*\x00)`)
	// The table of long options cannot grow, so --timeout replaces an option that wget ignores.
	lastLongOptions    = []byte("no-host-directories\x00\x00\xf0no-parent\x00\x00\xf0\x00")
	changedLongOptions = []byte("timeout\x00\x01Tno-parent\x00\x00\xf0\x00")
)

// acceptWgetTimeout returns a BusyBox whose wget accepts -T and --timeout. If the program lacks
// timeouts, its wget ignores both options. All other bytes keep their offsets.
func acceptWgetTimeout(program []byte) ([]byte, error) {
	if bytes.Contains(program, withTimeouts) {
		return program, nil
	}
	if len(shortOptions.FindAllIndex(program, -1)) != 1 || bytes.Count(program, lastLongOptions) != 1 {
		return nil, errors.New("wget lacks timeouts, and its options are unknown: adapt scripts/mkimage/busybox.go to this BusyBox")
	}
	program = shortOptions.ReplaceAll(program, []byte("${1}${2}\x00"))
	padded := make([]byte, len(lastLongOptions))
	copy(padded, changedLongOptions)
	return bytes.Replace(program, lastLongOptions, padded, 1), nil
}
