package manifests

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/util/retry"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

const (
	// fieldManager owns the fields that manifests set.
	fieldManager = fieldowner.Manifests
	// maxRequests limits concurrent requests to the API server.
	maxRequests = 8
	// maxSending limits the sum of their sizes in bytes, unless there is only one. The API server needs
	// many times as much memory.
	maxSending = 1 << 20
	// addonNamespace is the namespace of Addons.
	addonNamespace = "kube-system"
)

// cluster is the API that a Reconciler needs. Its methods for objects are safe for concurrent use.
type cluster interface {
	// startPass allows one more discovery of resource kinds.
	startPass()
	// resolve sets the namespace of an object and returns its reference. It returns an error if the
	// kind is not served.
	resolve(o *unstructured.Unstructured) (Ref, error)
	// apply applies an object, sets its namespace and returns its reference. The error is a
	// rejection if only a change of the manifest or of the object can help, and errDeleting while
	// an older object is being deleted.
	apply(ctx context.Context, o *unstructured.Unstructured) (Ref, error)
	// check returns why the API server would reject an object, without applying it. It returns nil if
	// only an immutable field is the reason, which apply reports.
	check(ctx context.Context, o *unstructured.Unstructured) error
	// version returns a text that differs after each change of an object. It is empty if the object
	// does not exist.
	version(ctx context.Context, r Ref) (string, error)
	// stateOf returns what has happened to a packaged object since it was applied.
	stateOf(ctx context.Context, r Ref) objectState
	// editOf returns what applying a packaged object again would undo, or nil.
	editOf(ctx context.Context, o *unstructured.Unstructured) (*edit, error)
	// delete deletes an object of an Addon, if it exists. The error is errForeign if it is another
	// object with that name.
	delete(ctx context.Context, r Ref, of Addon) error
	// holders returns the objects whose deletion would delete a bound claim or its volume, without their
	// API versions.
	holders(ctx context.Context) (map[Ref]holder, error)
	// addons returns the Addons of all servers by name. Recent changes of other servers can be
	// missing. The error is NotFound if the CustomResourceDefinition does not exist.
	addons(ctx context.Context) (map[string]Addon, error)
	// addonsForPruning returns them with all changes, before objects of the named one are deleted.
	addonsForPruning(ctx context.Context, name string) (map[string]Addon, error)
	// saveAddon writes an Addon.
	saveAddon(ctx context.Context, a Addon) error
	// reportAddon writes an Addon and an event with the message.
	reportAddon(ctx context.Context, a Addon, message string) error
	// deleteAddon deletes an Addon, if it exists, without its objects.
	deleteAddon(ctx context.Context, name string) error
}

var _ cluster = (*client)(nil)

// client implements cluster with the API server.
type client struct {
	dynamic  dynamic.Interface
	kube     kubernetes.Interface
	metadata metadata.Interface
	groups   discovery.AggregatedDiscoveryInterface // of this API server only
	mapper   *restmapper.DeferredDiscoveryRESTMapper
	cache    *addonCache
	// packaged is set if operators may change some fields of the objects.
	packaged bool
	// unedited has the last resource version without an edit of each packaged object, by Ref.
	unedited sync.Map

	discovery sync.Once // resets the mapper at most once in a pass
}

func newClient(kubeconfig string) (*client, error) {
	cfg, err := kubeclient.Config(kubeconfig)
	if err != nil {
		return nil, err
	}
	cfg.UserAgent = fieldManager
	cfg.WarningHandler = rest.NoWarnings{} // about deprecated fields in manifests
	all, err := kubeclient.For(cfg)
	if err != nil {
		return nil, err
	}
	disc, err := discovery.NewDiscoveryClientForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("create discovery client: %w", err)
	}
	mapper := restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(disc))
	cache := newAddonCache(all.Dynamic.Resource(apis.Addons).Namespace(addonNamespace))
	local := *disc
	local.NoPeerDiscovery = true
	return &client{dynamic: all.Dynamic, kube: all.Kube, metadata: all.Metadata, groups: &local, mapper: mapper, cache: cache}, nil
}

func (c *client) startPass() { c.discovery = sync.Once{} }

// resource returns the client for an object and sets the namespace of the object.
func (c *client) resource(o *unstructured.Unstructured) (dynamic.ResourceInterface, error) {
	gvk := o.GroupVersionKind()
	mapping, err := c.mapping(gvk.GroupKind(), gvk.Version)
	if err != nil {
		return nil, err
	}
	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		o.SetNamespace("")
		return c.dynamic.Resource(mapping.Resource), nil
	}
	if o.GetNamespace() == "" {
		o.SetNamespace(metav1.NamespaceDefault)
	}
	return c.dynamic.Resource(mapping.Resource).Namespace(o.GetNamespace()), nil
}

// mapping returns the resource of a kind. For an unknown kind it repeats the discovery once per
// pass, because its CustomResourceDefinition may be new.
func (c *client) mapping(kind schema.GroupKind, version string) (*meta.RESTMapping, error) {
	mapping, err := c.mapper.RESTMapping(kind, version)
	if meta.IsNoMatchError(err) {
		c.discovery.Do(c.mapper.Reset)
		mapping, err = c.mapper.RESTMapping(kind, version)
	}
	return mapping, err
}

func (c *client) resolve(o *unstructured.Unstructured) (Ref, error) {
	_, err := c.resource(o)
	return refOf(o), err
}

func (c *client) apply(ctx context.Context, o *unstructured.Unstructured) (Ref, error) {
	r, err := c.resource(o)
	if err != nil {
		return Ref{}, err
	}
	if err := c.removeRemote(ctx, r, o); err != nil {
		return refOf(o), err
	}
	if o, err = keepDefaultClass(ctx, r, o); err != nil {
		return refOf(o), err
	}
	applied, err := c.applyTo(ctx, r, o)
	switch {
	case apierrors.IsInvalid(err):
		applied, err = c.replace(ctx, r, o, err)
	case malformed(err):
		version, _ := c.version(ctx, refOf(o)) // without it, kelp tries again when it can be read
		err = &rejection{reason: brief(err), version: version}
	}
	if err == nil && applied.GetDeletionTimestamp() != nil {
		err = errDeleting // the changes disappear with the object
	}
	if err == nil && c.packaged {
		c.unedited.Store(refOf(o), applied.GetResourceVersion())
	}
	return refOf(o), err
}

// malformed reports whether the API server cannot decode an object, for example because of an unknown
// field. It returns that as an internal error.
func malformed(err error) bool {
	return apierrors.IsBadRequest(err) || err != nil && strings.Contains(err.Error(), "failed to create typed patch object")
}

func (c *client) check(ctx context.Context, o *unstructured.Unstructured) error {
	r, err := c.resource(o)
	if err != nil {
		return nil //nolint:nilerr // the kind is defined in the same manifest
	}
	_, err = c.applyTo(ctx, r, o, metav1.DryRunAll)
	if malformed(err) || apierrors.IsInvalid(err) && !(namesField(err) && creatable(ctx, r, o)) {
		version, _ := c.version(ctx, refOf(o)) // without it, kelp tries again when it can be read
		return &rejection{reason: brief(err), version: version}
	}
	return nil
}

func (c *client) applyTo(ctx context.Context, r dynamic.ResourceInterface, o *unstructured.Unstructured, dryRun ...string) (*unstructured.Unstructured, error) {
	var applied *unstructured.Unstructured
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		desired, err := o, error(nil)
		if c.packaged {
			desired, err = withChanges(ctx, r, o)
		}
		if err != nil {
			return err
		}
		applied, err = r.Apply(ctx, o.GetName(), desired, metav1.ApplyOptions{FieldManager: fieldManager, Force: true, DryRun: dryRun})
		if apierrors.IsInvalid(err) && namesField(err) {
			applied, err = c.overrideConflicts(ctx, r, desired, err, dryRun)
		}
		return err
	})
	return applied, err
}

// resourceOf returns the client for the object that a reference refers to.
func (c *client) resourceOf(r Ref) (dynamic.ResourceInterface, error) {
	mapping, err := c.mapping(schema.GroupKind{Group: r.Group, Kind: r.Kind}, r.Version)
	if err != nil {
		return nil, err
	}
	if r.Namespace != "" {
		return c.dynamic.Resource(mapping.Resource).Namespace(r.Namespace), nil
	}
	return c.dynamic.Resource(mapping.Resource), nil
}

func (c *client) version(ctx context.Context, r Ref) (string, error) {
	resource, err := c.resourceOf(r)
	if err != nil {
		return "", err
	}
	o, err := resource.Get(ctx, r.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", r, err)
	}
	return versionOf(o), nil
}

func (c *client) delete(ctx context.Context, r Ref, of Addon) error {
	resource, err := c.resourceOf(r)
	if meta.IsNoMatchError(err) {
		return nil // the objects were deleted with their CustomResourceDefinition
	}
	if err != nil {
		return fmt.Errorf("delete %s: %w", r, err)
	}
	err = deleteOwn(ctx, resource, r.Name, of)
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete %s: %w", r, err)
	}
	return nil
}

// deleteOwn deletes an object after it has checked that it is that of an Addon.
func deleteOwn(ctx context.Context, resource dynamic.ResourceInterface, name string, of Addon) error {
	o, err := resource.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if isForeign(o, of) {
		return errForeign
	}
	policy := metav1.DeletePropagationBackground
	return resource.Delete(ctx, name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(o.GetUID())), PropagationPolicy: &policy})
}

func refOf(o *unstructured.Unstructured) Ref {
	gvk := o.GroupVersionKind()
	return Ref{Group: gvk.Group, Version: gvk.Version, Kind: gvk.Kind, Namespace: o.GetNamespace(), Name: o.GetName()}
}

func (c *client) addons(ctx context.Context) (map[string]Addon, error) { return c.cache.all(ctx) }

func (c *client) addonsForPruning(ctx context.Context, name string) (map[string]Addon, error) {
	return c.cache.latest(ctx, name)
}

func (c *client) saveAddon(ctx context.Context, a Addon) error {
	_, err := c.writeAddon(ctx, a)
	return err
}

func (c *client) reportAddon(ctx context.Context, a Addon, message string) error {
	uid, err := c.writeAddon(ctx, a)
	if err != nil {
		return err
	}
	kubeclient.Record(ctx, c.kube, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: apis.Kelp.String(), Kind: apis.AddonKind, Name: a.Name, Namespace: addonNamespace, UID: uid},
		Warning: a.State == apis.AddonFailed, Reason: string(a.State), Message: message, Component: names.Manifests,
	})
	return nil
}

func (c *client) writeAddon(ctx context.Context, a Addon) (types.UID, error) {
	spec, specErr := a.object(false)
	status, statusErr := a.object(true)
	if err := cmp.Or(specErr, statusErr); err != nil {
		return "", err
	}
	options := metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	o, err := c.cache.resource.Apply(ctx, a.Name, spec, options)
	if c.cache.wrote(o, err); err != nil {
		return "", fmt.Errorf("write addon %s: %w", a.Name, err)
	}
	o, err = c.cache.resource.ApplyStatus(ctx, a.Name, status, options)
	if c.cache.wrote(o, err); err != nil {
		return "", fmt.Errorf("write status of addon %s: %w", a.Name, err)
	}
	return o.GetUID(), nil
}

func (c *client) deleteAddon(ctx context.Context, name string) error {
	err := c.cache.resource.Delete(ctx, name, metav1.DeleteOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		c.cache.close() // it may have been deleted all the same
		return fmt.Errorf("delete addon %s: %w", name, err)
	}
	c.cache.removed(name)
	return nil
}
