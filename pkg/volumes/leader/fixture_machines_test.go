package leader

import (
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// serversPath is the start of the URLs of all servers but the first. The name of a server follows.
const serversPath = "/servers/"

// readyNode returns a Node on which the scheduler would put pods.
func readyNode(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}},
		Status: corev1.NodeStatus{
			Conditions:  []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
			Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("110")},
		},
	}
}

// nameOfClient returns the machine that has sent a request, or "".
func nameOfClient(r *http.Request) string {
	if len(r.TLS.PeerCertificates) == 0 {
		return ""
	}
	return r.TLS.PeerCertificates[0].Subject.CommonName
}

func (w *world) serverNames() []string { return append([]string{"server"}, w.moreServers...) }

func (w *world) urlOf(server string) (string, error) {
	if slices.Contains(w.moreServers, server) {
		return w.url + serversPath + server, nil
	}
	return w.url, nil
}

// startWorker starts kelp on a machine. The one that ran there before must have stopped.
func (w *world) startWorker(m node.Machine) {
	var stores *repository.Stores
	if slices.Contains(w.serverNames(), m.Name) {
		stores = w.stores
	}
	worker := node.NewWorker(m, stores)
	// On this clock, a promotion waits only milliseconds for the end of the lease.
	started := time.Now()
	worker.Replicas = replica.NewStore(m.Paths.LocalStorage, func() time.Duration { return 1000 * time.Since(started) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.workers[m.Name] = worker
	w.stopWorker[m.Name] = background(w.t, worker.Run)
}

func (w *world) workerOf(name string) *node.Worker {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.workers[name]
}

// standbyEndpoint returns the handler with which the current worker of a server answers primaries and sweepers.
func (w *world) standbyEndpoint(server string) http.Handler {
	return http.HandlerFunc(func(res http.ResponseWriter, req *http.Request) {
		mux := http.NewServeMux()
		replica.Endpoint{Store: w.workerOf(server).Replicas, Records: w.Standbys, Identify: nameOfClient}.Register(mux.Handle)
		mux.Handle(volumedir.ExpiryPath, retention.ExpiryEndpoint{Connect: func() (*volumes.Cluster, error) { return w.Cluster, nil }, Identify: nameOfClient})
		mux.ServeHTTP(res, req)
	})
}
