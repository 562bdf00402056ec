// Command kelp-gateway is the data plane of the gateway: it accepts the requests of clients and
// forwards them to pods. One pod on each node runs it, in the image kelp.local/gateway:
//
//	/kelp-gateway [--access-log] [--disable-probes] [--trusted-proxies=CIDR]… [--proxy-protocol=CIDR]… [--cluster-networks=CIDR]…
//
//	--access-log        write a line of JSON to the standard output for each request
//	--disable-probes    do not probe endpoints that do not respond
//	--trusted-proxies   accept X-Forwarded headers from these addresses
//	--proxy-protocol    accept the PROXY protocol from these addresses
//	--cluster-networks  addresses of pods and Services, to which external names cannot lead
//
// It reads its routes, certificates and endpoints from the API with the credentials of the pod. Its
// ServiceAccount needs the verbs get, list and watch for Secrets in the namespace kelp-gateway, and
// for EndpointSlices in all namespaces. It writes nothing, neither to the API nor to disk, and needs
// no capabilities if unprivileged processes may listen on port 80.
//
// Port 20000 serves /healthz, /readyz and /metrics. /readyz succeeds when the routes that exist have
// been applied and their ports are open. If the API is unreachable afterwards, the last state stays
// in use.
//
// After SIGTERM, /readyz fails and the process still accepts connections for ten seconds, until no
// node sends new ones. It exits when all requests and WebSockets have ended, so the limit is the
// terminationGracePeriodSeconds of the pod. If the pod has a memory limit, set GOMEMLIMIT to about
// 90% of it.
package main
