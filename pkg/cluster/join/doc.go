// Package join is the protocol with which machines join a cluster, for both the machine (Member)
// and the server (Server). Requests go to the API port of a server:
//
//	GET  /cacerts          the CA, which the machine compares with the hash in its token
//	GET  /v1-kelp/cluster  the cluster's settings, CAs and servers
//	POST /v1-kelp/node     signs the certificates of an agent
//	POST /v1-kelp/server   the keys that all servers share, encrypted with the token
//	POST /v1-kelp/labels   sets the labels and taints of the calling node
//	GET  /v1-kelp/epoch    the generation of the server's data
//	POST /v1-kelp/epoch    notifies a server that it runs with an old copy of the data
//
// A machine sends its token only to a server whose CA it has verified, and private keys never leave
// the machine that created them. Once a machine has a certificate, it uses that instead of the
// token. It sends the token again only if an API server of the cluster rejects the certificate.
package join
