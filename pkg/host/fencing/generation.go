package fencing

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/host/membership"
)

// Stage is how far the datastore has grown within an epoch. It never goes back: a server with an
// earlier stage has an old copy of the data, with which it would be a cluster of its own.
type Stage int

// The stages, in their order.
const (
	UnknownStage Stage = iota // no local data, or a version that reports no stage
	SQLite
	SingleMember // etcd, before any other server has joined
	Shared       // etcd that other servers may have joined
)

// Generation identifies how recent the data of a server is.
type Generation struct {
	Epoch
	Stage Stage `json:"stage,omitempty"`
	// CA is the hash of the CA that signs the server's certificate, if it is known.
	CA string `json:"ca,omitempty"`
}

// Known is a generation of a cluster's data, and the servers that have it.
type Known struct {
	Generation Generation          `json:"generation"`
	Servers    []membership.Server `json:"servers,omitempty"`
}

// Supersedes reports whether data of the other generation is outdated.
func (g Generation) Supersedes(other Generation) bool {
	return g.Epoch.Supersedes(other.Epoch) || g.ID == other.ID && other.Stage != UnknownStage && g.Stage > other.Stage
}

// Alone reports whether a server with this data needs no other one to accept writes.
func (g Generation) Alone() bool { return g.Stage == SQLite || g.Stage == SingleMember }

// ErrOutdated reports a server with older data than its cluster.
var ErrOutdated = errors.New("it has older data than the cluster")

// Accept returns ErrOutdated if a machine that has seen this generation must not use a server with
// another one. ReplacedCAs are the hashes of the CAs that the machine knows to be replaced. A later
// restore wins, whatever its CAs are.
func (g Generation) Accept(server Generation, replacedCAs []string) error {
	switch {
	case g.Supersedes(server):
		return ErrOutdated
	case g.ConflictsWith(server.Epoch) && server.At.Before(g.At):
		return fmt.Errorf("%w, which was restored or reset later", ErrOutdated)
	case g.ID == server.ID && slices.Contains(replacedCAs, server.CA):
		return fmt.Errorf("%w: its CAs were replaced", ErrOutdated)
	}
	return nil
}

// Header is the header of a response to /ping that has the generation of the server, as JSON.
const Header = "Kelp-Generation"

// Encode returns the value of Header. Clients without credentials read it, so it has no names.
func (g Generation) Encode() string {
	g = g.Advertised()
	g.Node, g.Reason = "", ""
	text, _ := json.Marshal(g) // cannot fail
	return string(text)
}

// Decode returns the generation in the value of Header.
func Decode(header string) (g Generation, found bool) {
	err := json.Unmarshal([]byte(header), &g)
	return g, err == nil
}
