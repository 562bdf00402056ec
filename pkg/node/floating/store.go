package floating

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

const (
	// ConfigMap is the name of the ConfigMap in kube-system that has the Plan. Nodes can read it.
	ConfigMap = "kelp-floating-addresses"
	// servicesKey has the addresses of Services. The leader writes it.
	servicesKey = "services"
	// serverPrefix is before the name of a server in the key of its Report, which that server
	// writes. It may have no Node.
	serverPrefix = "server."
)

// Plan contains the candidates of all addresses.
type Plan struct {
	// Services are the addresses of Services. It is nil if the leader has not written them.
	Services []Address `json:"services"`
	// Servers has the reports about api.virtualAddress by server.
	Servers map[string]Report `json:"servers"`
}

// Store reads and writes the Plan.
type Store struct {
	client kubernetes.Interface
	maps   corelisters.ConfigMapNamespaceLister
}

// OpenStore watches the Plan until stop is called, and calls changed after each change. It returns
// when it has read it, or ctx is done.
func OpenStore(ctx context.Context, client kubernetes.Interface, changed func()) (s *Store, stop func()) {
	factory := factoryFor(client, metav1.NamespaceSystem, ConfigMap)
	maps := factory.Core().V1().ConfigMaps()
	stop = start(ctx, factory, maps.Informer(), changed)
	return &Store{client, maps.Lister().ConfigMaps(metav1.NamespaceSystem)}, stop
}

// factoryFor returns a factory whose informers watch one object.
func factoryFor(client kubernetes.Interface, namespace, name string) informers.SharedInformerFactory {
	return informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithNamespace(namespace), informers.WithTweakListOptions(func(o *metav1.ListOptions) {
		o.FieldSelector = fields.OneTermEqualSelector("metadata.name", name).String()
	}))
}

// start runs an informer, and waits until it has listed its objects or ctx is done.
func start(ctx context.Context, factory informers.SharedInformerFactory, informer cache.SharedIndexInformer, changed func()) (stop func()) {
	var watches kubewatch.Group
	kubewatch.Notify(&watches, informer, changed)
	watches.Start(ctx, factory)
	return watches.Stop
}

func (s *Store) data() map[string]string {
	m, err := s.maps.Get(ConfigMap)
	if err != nil { // it does not exist
		return nil
	}
	return m.Data
}

// Read returns the Plan. It leaves out invalid parts, which their writers replace.
func (s *Store) Read() Plan {
	p := Plan{Servers: map[string]Report{}}
	for key, text := range s.data() {
		if name, found := strings.CutPrefix(key, serverPrefix); found {
			p.Servers[name] = parseReport(text)
		} else if key == servicesKey && json.Unmarshal([]byte(text), &p.Services) != nil {
			p.Services = nil
		}
	}
	return p
}

// WriteServices replaces the addresses of Services.
func (s *Store) WriteServices(ctx context.Context, addresses []Address) error {
	if len(addresses) == 0 && s.data() == nil {
		return nil // no address is in a subnet of the nodes
	}
	text, err := json.Marshal(append([]Address{}, addresses...))
	if err != nil {
		return fmt.Errorf("encode floating addresses: %w", err)
	}
	return s.write(ctx, servicesKey, string(text))
}

// write sets a key unless it has the text. An empty text deletes it.
func (s *Store) write(ctx context.Context, key, text string) error {
	if s.data()[key] == text {
		return nil
	}
	maps := s.client.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	_, err := maps.Patch(ctx, ConfigMap, types.MergePatchType, fmt.Appendf(nil, `{"data":%s}`, patchOf(key, text)), metav1.PatchOptions{})
	if apierrors.IsNotFound(err) {
		if text == "" {
			return nil
		}
		_, err = maps.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: ConfigMap}, Data: map[string]string{key: text}}, metav1.CreateOptions{})
	}
	if err != nil && !apierrors.IsAlreadyExists(err) { // the event for the other writer's change leads to another call
		return fmt.Errorf("write ConfigMap %s: %w", ConfigMap, err)
	}
	return nil
}

// patchOf returns the merge patch of a map that sets a key, or deletes it if the text is empty.
func patchOf(key, text string) []byte {
	value := &text
	if text == "" {
		value = nil
	}
	patch, _ := json.Marshal(map[string]*string{key: value}) // strings can always be encoded
	return patch
}

// Withdraw makes the nodes release the addresses of all Services.
func Withdraw(ctx context.Context, client kubernetes.Interface) error {
	const none = "[]"
	maps := client.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	m, err := maps.Get(ctx, ConfigMap, metav1.GetOptions{})
	if err == nil && m.Data[servicesKey] != none {
		_, err = maps.Patch(ctx, ConfigMap, types.MergePatchType, fmt.Appendf(nil, `{"data":%s}`, patchOf(servicesKey, none)), metav1.PatchOptions{})
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("withdraw floating addresses of Services: %w", err)
	}
	return nil
}
