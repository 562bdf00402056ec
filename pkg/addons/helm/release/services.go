package release

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
)

// dialTimeout limits a connection attempt to a repository.
const dialTimeout = 30 * time.Second

// services resolves the names of Services like a pod in a namespace. It reads them from the API, because
// the host does not use the cluster DNS, which may also be a chart itself.
type services struct {
	client    kubernetes.Interface
	namespace string
	domain    string
}

// route makes a transport connect to Services directly, and use the proxy of the environment for other
// hosts. A nil receiver knows no Services.
func (s *services) route(t *http.Transport) {
	t.Proxy = func(r *http.Request) (*url.URL, error) {
		if address, err := s.lookup(r.Context(), r.URL.Hostname()); err != nil || address != "" {
			return nil, err
		}
		return http.ProxyFromEnvironment(r)
	}
	t.DialContext = func(ctx context.Context, network, target string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(target)
		if err != nil {
			return nil, err
		}
		address, err := s.lookup(ctx, host)
		if err != nil {
			return nil, err
		}
		if address != "" {
			target = net.JoinHostPort(address, port)
		}
		return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, target)
	}
}

// lookup returns the address or external name of the Service with a host name, or "" if the name is not
// that of a Service.
func (s *services) lookup(ctx context.Context, host string) (string, error) {
	if s == nil || host == "localhost" || net.ParseIP(host) != nil {
		return "", nil
	}
	short := strings.ToLower(strings.TrimSuffix(host, "."))
	short, full := strings.CutSuffix(short, ".svc."+s.domain)
	if !full {
		short, full = strings.CutSuffix(short, ".svc")
	}
	labels := strings.Split(short, ".")
	if len(labels) == 1 && !full {
		labels = append(labels, s.namespace)
	}
	if len(labels) < 2 || len(labels) > 3 || slices.Contains(labels, "") {
		return "", nil
	}
	pod, name, namespace := strings.Join(labels[:len(labels)-2], ""), labels[len(labels)-2], labels[len(labels)-1]
	service, err := s.client.CoreV1().Services(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && !full:
		return "", nil
	case err != nil:
		return "", fmt.Errorf("resolve %s: %w", host, err)
	case pod != "", service.Spec.ClusterIP == corev1.ClusterIPNone:
		return s.endpoint(ctx, service, pod)
	case service.Spec.Type == corev1.ServiceTypeExternalName:
		return service.Spec.ExternalName, nil
	}
	return service.Spec.ClusterIP, nil
}

// endpoint returns the address of a ready pod of a Service, with this host name unless it is "".
func (s *services) endpoint(ctx context.Context, service *corev1.Service, pod string) (string, error) {
	name := service.Namespace + "/" + service.Name
	list, err := s.client.DiscoveryV1().EndpointSlices(service.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + service.Name})
	if err != nil {
		return "", fmt.Errorf("list endpoints of Service %s: %w", name, err)
	}
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) && len(e.Addresses) > 0 && (pod == "" || ptr.Deref(e.Hostname, "") == pod) {
				return e.Addresses[0], nil
			}
		}
	}
	return "", fmt.Errorf("resolve Service %s: it has no matching endpoint that is ready", name)
}
