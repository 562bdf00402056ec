package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/upgrade/machine"
)

// Resource is the resource of Upgrade objects.
var Resource = schema.GroupVersionResource{Group: "kelp.io", Version: "v1", Resource: "upgrades"}

const kind = "Upgrade"

// The phases of an Upgrade. Running, Done and Failed are also states of a node.
const (
	Pending = "Pending" // another upgrade is in progress
	Running = "Running"
	Paused  = "Paused"
	Done    = "Done"
	Failed  = "Failed"
)

// Draining is the state of a node before Running. Nodes that wait for their turn have no state.
const Draining = "Draining"

// Upgrade is the custom resource for the upgrade of a cluster.
type Upgrade struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              Spec   `json:"spec"`
	Status            Status `json:"status,omitzero"`
}

// Spec is the desired state.
type Spec struct {
	Version string `json:"version,omitempty"` // of kelp, as printed by kelp --version
	URL     string `json:"url,omitempty"`     // of a program, or of a directory created by make dist
	SHA256  string `json:"sha256,omitempty"`  // of the program, unless the URL is a directory
	// Checksums are the SHA-256 of the programs in a directory, by architecture.
	Checksums map[string]string `json:"checksums,omitempty"`
	Cordon    bool              `json:"cordon,omitempty"` // cordon each node during its upgrade
	Drain     bool              `json:"drain,omitempty"`  // drain each node before its upgrade
	Paused    bool              `json:"paused,omitempty"` // do not upgrade further nodes
	Timeout   string            `json:"timeout,omitempty"`
	// DrainTimeout is how long the drain of a node may take.
	DrainTimeout string `json:"drainTimeout,omitempty"`

	// Action is set instead of Version and URL. The fields below apply only to it.
	Action     Action   `json:"action,omitempty"`
	Nodes      []string `json:"nodes,omitempty"`      // all if there are none
	IfRequired bool     `json:"ifRequired,omitempty"` // skip nodes that do not need it
}

// Status is the progress of an upgrade.
type Status struct {
	Phase   string       `json:"phase,omitempty"`
	Message string       `json:"message,omitempty"`
	Nodes   []NodeStatus `json:"nodes,omitempty"`

	// Epoch is the ID of the restore generation in which a restart or a reboot was requested.
	Epoch string `json:"epoch,omitempty"`
	// WaitingSince is set while no node can be restarted or rebooted next.
	WaitingSince *metav1.Time `json:"waitingSince,omitempty"`
}

// NodeStatus is the progress on a node.
type NodeStatus struct {
	Name     string       `json:"name"`
	State    string       `json:"state,omitempty"`
	Version  string       `json:"version,omitempty"`
	Message  string       `json:"message,omitempty"`
	Started  *metav1.Time `json:"started,omitempty"`
	Ended    *metav1.Time `json:"ended,omitempty"`
	Cordoned bool         `json:"cordoned,omitempty"` // by the upgrade, which also uncordons it
	Instance string       `json:"instance,omitempty"` // the process or the boot that a restart or a reboot ends
}

// busy reports whether it is the turn of the node.
func (n NodeStatus) busy() bool {
	return n.State == Draining || n.State == Running || n.State == Restarting
}

// over reports whether the node has its final state.
func (n NodeStatus) over() bool { return n.State == Done || n.State == Failed || n.State == Skipped }

// ended returns the status with a final state, unless it has one.
func (n NodeStatus) ended(state, message string, at time.Time) NodeStatus {
	if !n.over() {
		n.State, n.Message, n.Ended = state, message, &metav1.Time{Time: at}
	}
	return n
}

// Finished reports whether the upgrade is finished.
func (u Upgrade) Finished() bool { return u.Status.Phase == Done || u.Status.Phase == Failed }

// checksum returns the SHA-256 that the program for an architecture must have, empty if the Upgrade
// has none.
func (s Spec) checksum(arch string) (string, error) {
	if len(s.Checksums) == 0 {
		return s.SHA256, nil
	}
	sum, ok := s.Checksums[arch]
	if !ok {
		return "", fmt.Errorf("the upgrade has no checksum for architecture %s: set spec.checksums.%s", arch, arch)
	}
	return sum, nil
}

// timeout returns how long a start may take.
func (u Upgrade) timeout() time.Duration {
	if u.Spec.Action != "" {
		return durationOr(u.Spec.Timeout, DefaultRestartTimeout)
	}
	return durationOr(u.Spec.Timeout, machine.DefaultTimeout)
}

// drainTimeout returns how long the drain of a node may take.
func (u Upgrade) drainTimeout() time.Duration {
	return durationOr(u.Spec.DrainTimeout, DefaultDrainTimeout)
}

func durationOr(text string, fallback time.Duration) time.Duration {
	if d, err := time.ParseDuration(text); err == nil && d > 0 {
		return d
	}
	return fallback
}

// node returns the status of a node.
func (s Status) node(name string) NodeStatus {
	if i := slices.IndexFunc(s.Nodes, func(n NodeStatus) bool { return n.Name == name }); i >= 0 {
		return s.Nodes[i]
	}
	return NodeStatus{Name: name}
}

// parse converts an unstructured object to an Upgrade.
func parse(o *unstructured.Unstructured) (u Upgrade, err error) {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &u); err != nil {
		return u, fmt.Errorf("decode upgrade %s: %w", o.GetName(), err)
	}
	return u, nil
}

// object converts an Upgrade to an unstructured object.
func (u Upgrade) object() (*unstructured.Unstructured, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&u)
	if err != nil {
		return nil, fmt.Errorf("encode upgrade %s: %w", u.Name, err)
	}
	o := &unstructured.Unstructured{Object: content}
	o.SetGroupVersionKind(Resource.GroupVersion().WithKind(kind))
	return o, nil
}

// list returns all Upgrades, the oldest first.
func list(ctx context.Context, client dynamic.Interface) (all []Upgrade, version string, err error) {
	found, err := client.Resource(Resource).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, "", fmt.Errorf("list upgrades: %w", err)
	}
	for i := range found.Items {
		u, err := parse(&found.Items[i])
		if err != nil {
			return nil, "", err
		}
		all = append(all, u)
	}
	slices.SortFunc(all, func(a, b Upgrade) int {
		if c := a.CreationTimestamp.Compare(b.CreationTimestamp.Time); c != 0 {
			return c
		}
		return strings.Compare(a.Name, b.Name)
	})
	return all, found.GetResourceVersion(), nil
}

// activeUpgrade returns the oldest Upgrade that has not ended.
func activeUpgrade(all []Upgrade) (Upgrade, bool) {
	i := slices.IndexFunc(all, func(u Upgrade) bool { return !u.Finished() })
	if i < 0 {
		return Upgrade{}, false
	}
	return all[i], true
}
