package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/containerd/log"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/addons/helm"
	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/alerts"
	"github.com/kelp-project/kelp/pkg/admin/history/recorder"
	"github.com/kelp-project/kelp/pkg/admin/logs"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/admin/remote"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/controlplane/denials"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/node/podsockets"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
)

// The paths of health checks and metrics on the API's port.
const (
	statusPrefix = "/v1-kelp"
	nodesPath    = statusPrefix + "/nodes/"
	metricsPath  = "/metrics"
)

// kelpUser is the user name in the certificate of kelp itself, which only servers have.
const kelpUser = "system:kelp"

// endpoint is a path of kelp on the API's port. The API server authenticates and authorizes the
// requests.
type endpoint struct {
	path    string // a path that ends with a slash includes all below it
	handler http.Handler
	methods []string
}

// apiEndpoints returns the endpoints for clients, such as Prometheus, and those for the leader.
func apiEndpoints(s *subsystems) []endpoint {
	p := &nodeProxy{
		node: s.config.Node.Name, tunnels: s.tunnels, status: http.StripPrefix(statusPrefix, s.status),
		connect: s.connect, kubelets: metrics.NewPages(maxKubelets),
	}
	get := []string{http.MethodGet}
	sockets := &podsockets.Handler{Runtime: s.config.Paths().ContainerdSocket}
	list := []endpoint{
		{statusPrefix + metricsPath, p.status, get},
		{nodesPath, http.HandlerFunc(p.serveStatus), get},
		{provision.ServerPath, p.forServers(provision.ServerPath, provision.NodePath, provision.NewVolumes(s.config.Paths().LocalStorage)), []string{http.MethodGet, http.MethodPut, http.MethodDelete}},
		filesEndpoint(s),
		ordersEndpoint(s),
		{save.SnapshotsPath, onlyServers(http.HandlerFunc(s.snapshots.ServeSnapshots)), get},
		deletionsEndpoint(s),
		backupSetupEndpoint(s),
		s.volumes.jobs(p),
		{helm.ArchivesPath, onlyServers(helm.Archives(s.config.Paths().Charts)), get},
		{alerts.Path, onlyServers(s.alerts.sender.Machine), get},
		{recorder.Path, onlyServers(s.history.Extracts()), []string{http.MethodPost}},
		{disks.MeterPath, onlyServers(s.history.Meter), get},
		{remote.Path, remote.NewServer(s.config.Node.Name, s.config.Paths()), []string{http.MethodPost}},
		{failover.Path, onlyServers(newWitness(s)), get},
		{podfiles.ServerPath, p.forServers(podfiles.ServerPath, podfiles.NodePath, podfiles.NewHandler(s.config)), get},
		{servicelb.ServerPath, p.forServers(servicelb.ServerPath, servicelb.NodePath, http.HandlerFunc(servicelb.Listeners)), get},
		{podlogs.ServerPath, p.forServers(podlogs.ServerPath, podlogs.NodePath, s.node.KeptLogs()), get},
		{logs.PodsPath, &logs.PodsServer{Kubeconfig: s.kubeconfig}, get},
		{denials.Path, onlyServers(&s.denials), get},
		{rejections.ServerPath, p.forServers(rejections.ServerPath, rejections.NodePath, http.HandlerFunc(rejections.Serve)), get},
		{podsockets.ServerPath, p.forServers(podsockets.ServerPath, podsockets.NodePath, sockets), []string{http.MethodPost}},
	}
	for _, check := range metrics.HealthPaths {
		list = append(list, endpoint{statusPrefix + "/" + check, p.status, get}, endpoint{statusPrefix + "/" + check + "/", p.status, get})
	}
	return list
}

// nodeProxy forwards requests for nodes: to this one, or to an agent through its tunnel.
type nodeProxy struct {
	node    string // the name of this node
	tunnels *tunnel.Hub
	status  http.Handler // health checks and metrics of this node

	connect  func() (kubernetes.Interface, error)
	kubelets *metrics.Pages // metrics of kubelets
}

// maxKubelets limits concurrent requests to kubelets for their metrics.
const maxKubelets = 10

// kubeletMetrics are the metrics about pods that only kubelets serve.
var kubeletMetrics = []string{"metrics/cadvisor", "metrics/probes", "metrics/resource"}

// serveStatus serves the health checks and metrics of any node.
func (p *nodeProxy) serveStatus(w http.ResponseWriter, r *http.Request) {
	node, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, nodesPath), "/")
	check, _, _ := strings.Cut(path, "/")
	switch {
	case "/"+check != metricsPath && !slices.Contains(metrics.HealthPaths, check):
		http.Error(w, "unknown path", http.StatusNotFound)
	case slices.Contains(kubeletMetrics, path):
		p.kubelets.Serve(w, r, node+"/"+path, p.readKubelet(node, path))
	case node == p.node:
		p.status.ServeHTTP(w, withPath(r, statusPrefix+"/"+path))
	default:
		p.forward(w, r, node, "/"+path)
	}
}

// readKubelet returns a function that writes metrics of a kubelet, which the API server requests.
func (p *nodeProxy) readKubelet(node, path string) func(context.Context, io.Writer) error {
	return func(ctx context.Context, w io.Writer) error {
		client, err := p.connect()
		if err != nil {
			return err
		}
		text, err := client.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix(path).MaxRetries(0).Stream(ctx)
		if err != nil {
			return fmt.Errorf("read metrics from kubelet of node %s: %w", node, err)
		}
		defer text.Close()
		if _, err := io.Copy(w, text); err != nil {
			return fmt.Errorf("read metrics from kubelet of node %s: %w", node, err)
		}
		return nil
	}
}

// forServers forwards requests of other servers. The path is prefix, the name of a node, and a path
// below nodePath on that node.
func (p *nodeProxy) forServers(prefix, nodePath string, local http.Handler) http.Handler {
	return onlyServers(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, prefix), "/")
		if node == p.node {
			local.ServeHTTP(w, withPath(r, nodePath+rest))
			return
		}
		p.forward(w, r, node, nodePath+rest)
	}))
}

// onlyServers rejects requests of other clients than servers.
func onlyServers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, known := request.UserFrom(r.Context()); !known || user.GetName() != kelpUser {
			http.Error(w, "only servers may send this request", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// forward sends a request to an agent.
func (p *nodeProxy) forward(w http.ResponseWriter, r *http.Request, node, path string) {
	response, err := p.tunnels.Forward(r, node, path)
	switch {
	case errors.Is(err, tunnel.ErrNoTunnel):
		http.Error(w, "node "+node+" has no tunnel to this server: it is unreachable, not an agent, or unknown", http.StatusNotFound)
		return
	case err != nil:
		log.G(r.Context()).WithError(err).WithField("node", node).Warn("failed to reach agent through its tunnel")
		http.Error(w, "node "+node+" does not respond", http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	w.Header().Set("Content-Type", response.Header.Get("Content-Type"))
	w.WriteHeader(response.StatusCode)
	if response.ContentLength < 0 { // the client of a stream waits for its header only briefly
		_ = http.NewResponseController(w).Flush() // the copy notices an error, too
	}
	_, _ = io.Copy(w, response.Body) // fails if one side has closed its connection
}

func withPath(r *http.Request, path string) *http.Request {
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = path, ""
	return r
}
