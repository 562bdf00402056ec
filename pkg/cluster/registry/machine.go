package registry

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/node/labels"
)

// Role is what a machine runs.
type Role string

// The roles.
const (
	Server Role = "server"
	Agent  Role = "agent"
)

// State is whether a machine belongs to the cluster.
type State string

// The states.
const (
	// Joined machines belong to the cluster.
	Joined State = "joined"
	// Leaving machines have no Node any more, because it was deleted. If they still run, they
	// register again and are Joined. After a while another machine can have their name.
	Leaving State = "leaving"
	// Evicted machines need a token to join again: servers reject their certificates. Another
	// machine can have their name.
	Evicted State = "evicted"
)

// Machine is the record of a machine.
type Machine struct {
	// Name is the machine's name and that of its Node.
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Addresses are where other machines reach it: its Node's InternalIPs, one of each family. No
	// other machine of the cluster has them.
	Addresses []netip.Addr `json:"addresses"`
	// External are its Node's ExternalIPs. Several machines behind a router can have the same one.
	External []netip.Addr `json:"external,omitempty"`
	// API is where other machines reach the API server of a server, host:port. It is empty for an
	// agent.
	API string `json:"api,omitempty"`
	// APINames are the host names and addresses in the certificate of a server's API server:
	// advertised, bound and load balancer addresses too. No agent gets a certificate for them, even
	// after the server has left, because clients may still connect to them.
	APINames []string `json:"apiNames,omitempty"`
	// Keys are the KeyHashes of the kubelet's client certificates: the current one and, after a
	// rotation, the previous one. Servers reject certificates for the machine's name with other
	// keys.
	Keys []string `json:"keys"`
	// Token is the ID of the token with which the machine joined. It is empty for the first server.
	Token string `json:"token,omitempty"`
	// Joined is when the machine joined.
	Joined time.Time `json:"joined"`
	State  State     `json:"state"`
	// Since is when State last changed.
	Since time.Time `json:"since"`
	// Silent is set if the machine is Evicted only because it was ephemeral and did not respond.
	Silent bool `json:"silent,omitempty"`
	// Configured are the labels and taints on the Node that come from the machine's configuration.
	// If the configuration no longer has them, servers remove them from the Node.
	Configured Configured `json:"configured,omitzero"`
	// Assigned is what controllers wrote into the machine's Node. After its Node was deleted, the
	// machine can register again with the same values, and no others.
	Assigned Assigned `json:"assigned,omitzero"`
	// Copy is the last machine that wanted this record while this one was running.
	Copy Copy `json:"copy,omitzero"`
}

// Configured are labels and taints of a Node that come from the machine's configuration.
type Configured struct {
	// Node is the UID of the Node that has them. A re-created Node has another one.
	Node types.UID `json:"node"`
	labels.Settings
	// Pending is set while a server changes the Node to these settings.
	Pending *labels.Settings `json:"pending,omitempty"`
}

// Assigned is what controllers write into a Node.
type Assigned struct {
	// PodCIDRs are the addresses of the machine's pods.
	PodCIDRs []netip.Prefix `json:"podCIDRs,omitempty"`
	// ProviderID and Addresses come from a cloud controller. Without one, the machine can state its ID once.
	ProviderID string       `json:"providerID,omitempty"`
	Addresses  []netip.Addr `json:"addresses,omitempty"`
}

// userPrefix is before the node's name in the common name of a kubelet's client certificate.
const userPrefix = "system:node:"

// Identity returns the node name and the KeyHash in a kubelet's client certificate. The name is
// empty for other certificates. Identity does not verify the signature.
func Identity(c *x509.Certificate) (name, key string) {
	name, isNode := strings.CutPrefix(c.Subject.CommonName, userPrefix)
	if !isNode {
		return "", ""
	}
	return name, KeyHash(c.RawSubjectPublicKeyInfo)
}

// KeyHash returns the SHA-256 of a public key, in hexadecimal digits. It takes the key as it is in
// x509.Certificate.RawSubjectPublicKeyInfo.
func KeyHash(subjectPublicKeyInfo []byte) string {
	sum := sha256.Sum256(subjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// HasAddress reports whether a node address is the machine's.
func (m Machine) HasAddress(address netip.Addr) bool {
	return slices.Contains(m.Addresses, address.Unmap())
}

// hasExternal reports whether an external address is the machine's.
func (m Machine) hasExternal(address netip.Addr) bool {
	return slices.Contains(m.External, address.Unmap())
}

// AcceptsKey reports whether a certificate with a key identifies the machine.
func (m Machine) AcceptsKey(key string) bool {
	return m.State != Evicted && slices.Contains(m.Keys, key)
}
