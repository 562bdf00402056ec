package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
)

const (
	// PodsPath is where a server offers the logs of all nodes to each authenticated user.
	PodsPath = "/v1-kelp/logs"
	// nodePatience is how long a node has to begin its response.
	nodePatience = 5 * time.Second
)

var errForbidden = errors.New("the user may not get pods/log")

// PodsServer responds with the lines of a podlogs.Query from all nodes, if the user may read them.
type PodsServer struct {
	// Kubeconfig is the path of kelp's own.
	Kubeconfig string

	mu    sync.Mutex
	kube  kubernetes.Interface
	nodes *peer.Nodes // nil until the first request
}

// ServeHTTP implements http.Handler.
func (s *PodsServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q, err := podlogs.ParseQuery(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithCancel(r.Context()) // which also closes the responses of the nodes
	defer cancel()
	switch sources, err := s.open(ctx, q); {
	case errors.Is(err, errForbidden):
		http.Error(w, err.Error(), http.StatusForbidden)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		podlogs.Respond(w, podlogs.Merge(sources))
	}
}

func (s *PodsServer) connect() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes != nil {
		return nil
	}
	clients, err := kubeclient.Connect(s.Kubeconfig, "pod-logs")
	if err != nil {
		return err
	}
	nodes, err := peer.NewNodes(clients.Config, func(ctx context.Context) ([]string, error) { return registry.RunningAPIServers(ctx, clients.Kube) })
	if err == nil {
		s.kube, s.nodes = clients.Kube, nodes
	}
	return err
}

func (s *PodsServer) open(ctx context.Context, q podlogs.Query) (sources []podlogs.Source, err error) {
	if err := s.connect(); err != nil {
		return nil, err
	}
	if q.CreatedSince, err = visibleSince(ctx, s.kube, q.Namespace); err != nil {
		return nil, err
	}
	nodes, err := s.kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	for _, a := range fanout.Ask(ctx, nodes.Items, nodePatience, func(waiting context.Context, n corev1.Node) (io.ReadCloser, error) {
		reading, abandon := context.WithCancel(ctx)
		defer context.AfterFunc(waiting, abandon)()
		body, err := s.nodes.Open(reading, http.MethodGet, podlogs.ServerPath+n.Name+"/?"+q.Encode())
		if err != nil && waiting.Err() != nil {
			err = peer.ErrUnreachable
		}
		return body, err
	}) {
		sources = append(sources, sourceOf(a.Machine.Name, a.Value, a.Err))
	}
	return sources, nil
}

// sourceOf gives each line the name of its node, which the node does not get to choose.
func sourceOf(node string, body io.ReadCloser, err error) podlogs.Source {
	if errors.Is(err, peer.ErrUnreachable) { // its text has the addresses of servers
		err = errors.New("it does not respond")
	}
	if err != nil {
		return podlogs.Source{Lines: slices.Values([]podlogs.Line{{Node: node, Missing: err.Error()}})}
	}
	return podlogs.Source{Lines: func(yield func(podlogs.Line) bool) {
		defer body.Close()
		for line := range podlogs.Decode(body) {
			line.Node = node
			if !yield(line) {
				return
			}
		}
	}}
}

// visibleSince returns from when on the user of a request may see the pods of a namespace. Only a user who may read all
// logs sees those of an earlier namespace with that name.
func visibleSince(ctx context.Context, client kubernetes.Interface, namespace string) (time.Time, error) {
	who, isKnown := request.UserFrom(ctx)
	if !isKnown {
		return time.Time{}, errForbidden
	}
	if err := checkAccess(ctx, client, who, metav1.NamespaceAll); !errors.Is(err, errForbidden) {
		return time.Time{}, err
	}
	if err := checkAccess(ctx, client, who, namespace); err != nil {
		return time.Time{}, fmt.Errorf("%w in namespace %s", err, namespace)
	}
	current, err := client.CoreV1().Namespaces().Get(ctx, namespace, metav1.GetOptions{})
	if err != nil {
		return time.Time{}, fmt.Errorf("read namespace: %w", err)
	}
	return current.CreationTimestamp.Time, nil
}

func checkAccess(ctx context.Context, client kubernetes.Interface, who user.Info, namespace string) error {
	spec := authorizationv1.SubjectAccessReviewSpec{
		User: who.GetName(), UID: who.GetUID(), Groups: who.GetGroups(), Extra: map[string]authorizationv1.ExtraValue{},
		ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: namespace, Verb: "get", Resource: "pods", Subresource: "log"},
	}
	for key, values := range who.GetExtra() {
		spec.Extra[key] = values
	}
	review, err := client.AuthorizationV1().SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{Spec: spec}, metav1.CreateOptions{})
	switch {
	case err != nil:
		return fmt.Errorf("check access: %w", err)
	case !review.Status.Allowed:
		return errForbidden
	}
	return nil
}
