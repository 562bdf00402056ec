package join

import (
	"net/netip"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
)

// The paths of the protocol.
const (
	clusterPath = "/v1-kelp/cluster"
	nodePath    = "/v1-kelp/node"
	serverPath  = "/v1-kelp/server"
	epochPath   = "/v1-kelp/epoch"
)

// startingAt is the parameter of epochPath with the address of a server that is starting.
const startingAt = "starting"

// serverUser is the name in the certificate of kelp itself, which only servers have.
const serverUser = "system:kelp"

// Report is what a server says about itself, also without quorum. Versions without stages send only
// the epoch.
type Report struct {
	fencing.Generation
	Server string `json:"server,omitempty"` // its name
	// Registered is the API address in the record of the calling server, host:port.
	Registered string `json:"registered,omitempty"`
}

// maxBody is the maximum size of a request, in bytes. Each certificate request in it has less than
// 1 KB.
const maxBody = 64 << 10

// Cluster is what a machine needs to know about the cluster.
type Cluster struct {
	Version string `json:"version"` // kelp's on the server
	// Settings are those that all machines share, by path.
	Settings map[string][]string `json:"settings"`
	// Servers are all servers of the cluster.
	Servers []membership.Server `json:"servers"`
	// CAs are PEM, by their name in package pki.
	CAs map[string]string `json:"authorities"`
	// Registered are the addresses in the registry for the machine that sends the request. There
	// are none if it identifies itself with a token.
	Registered []netip.Addr `json:"registered,omitempty"`
	// RegisteredExternal are the external ones.
	RegisteredExternal []netip.Addr `json:"registeredExternal,omitempty"`
	// RegisteredProviderID is its provider ID there. It is nil if the server is too old to register one.
	RegisteredProviderID *string `json:"registeredProviderID,omitempty"`
}

// NodeRequest asks for a node's certificates.
type NodeRequest struct {
	Name        string       `json:"name"`
	IPs         []netip.Addr `json:"ips"`
	ExternalIPs []netip.Addr `json:"externalIPs,omitempty"`
	ProviderID  string       `json:"providerID,omitempty"`
	// EphemeralToken is the ID of the machine's token, if that is ephemeral.
	EphemeralToken string `json:"ephemeralToken,omitempty"`
	// Requests are certificate requests, PEM, by the certificate's name in package pki. The one for
	// the kubelet's client certificate proves that the machine has the key in its record.
	Requests map[string]string `json:"requests"`
}

// NodeResponse has the certificates.
type NodeResponse struct {
	// Certificates are PEM chains, by the certificate's name in package pki.
	Certificates map[string]string `json:"certificates"`
	// ProviderIDProblem says why the provider ID was not registered.
	ProviderIDProblem string `json:"providerIDProblem,omitempty"`
}

// ServerRequest asks for the keys that all servers share.
type ServerRequest struct {
	Name       string       `json:"name"`
	IPs        []netip.Addr `json:"ips"`
	ProviderID string       `json:"providerID,omitempty"`
	// Request is for the kubelet's client certificate, PEM. It proves that the machine has the key
	// in its record. The machine signs the certificate itself, as it gets the CAs.
	Request string `json:"request"`
	// Kubernetes is the machine's Kubernetes version.
	Kubernetes string `json:"kubernetes"`
	// Salt is for the key that encrypts the response. If the machine chooses it, it can derive the
	// key while it waits.
	Salt []byte `json:"salt,omitempty"`
}

// ServerResponse has the keys.
type ServerResponse struct {
	// Sealed is a bundle, encrypted with the token's secret.
	Sealed []byte `json:"sealed"`
	// Epoch is that of the cluster's data.
	Epoch fencing.Epoch `json:"epoch,omitzero"`
}

// The codes of rejected certificates. A machine sends its token only after one of them.
const (
	// codeUntrusted is for a certificate that has expired, or that the cluster's CA has not signed.
	codeUntrusted = "certificate-untrusted"
	// codeEvicted is for the certificate of an evicted machine, or of one whose name another
	// machine has.
	codeEvicted = "machine-evicted"
)

// codeCopy is for a machine that has the name of another one that is running.
const codeCopy = "machine-copied"

// errorResponse is an httpError as the machine gets it.
type errorResponse struct {
	Code    string `json:"code,omitempty"`
	Error   string `json:"error"`
	Removed bool   `json:"removed,omitempty"`
}

// httpError is an error with an HTTP status. The machine gets its text and code.
type httpError struct {
	status int
	text   string
	code   string
	// removed is set, with codeEvicted, for an ephemeral machine that was unreachable.
	removed bool
}

// Error returns the text.
func (e *httpError) Error() string { return e.text }
