package gatewayapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/version"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/consts"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/internal/placeholder"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/process"
)

// tlsRoutes is the resource that does not depend on the others. Users have installed it next to the
// definitions of a kelp that did not have it, and their own definitions can lack it.
const tlsRoutes = "tlsroutes"

// establishTime limits the wait until the API server serves new kinds.
const establishTime = 30 * time.Second

// podsHeadStart limits how long the installation of definitions waits for pods that are starting.
const podsHeadStart = 4 * time.Second

// definition is a CustomResourceDefinition of this version of kelp.
type definition struct {
	metav1.PartialObjectMetadata
	text []byte
}

func (d definition) resource() string { return strings.TrimSuffix(d.Name, "."+gatewayv1.GroupName) }

// definitions returns the CustomResourceDefinitions of this version of kelp.
func definitions() ([]definition, error) {
	var list []definition
	for line := range bytes.Lines(manifests.GatewayAPI) {
		d := definition{text: line}
		if err := json.Unmarshal(line, &d.PartialObjectMetadata); err != nil {
			return nil, fmt.Errorf("decode packaged CustomResourceDefinition: %w", err)
		}
		list = append(list, d)
	}
	return list, nil
}

// outdated returns the definitions that are missing or have a newer version than the installed ones.
// If others have installed or changed one, all belong to them, because the versions must fit.
// That does not apply to tlsRoutes.
func outdated(installed []*metav1.PartialObjectMetadata, packaged []definition) []definition {
	var list []definition
	for _, d := range packaged {
		i := slices.IndexFunc(installed, func(o *metav1.PartialObjectMetadata) bool { return o.Name == d.Name })
		switch {
		case i < 0:
			list = append(list, d)
		case !placeholder.Is(installed[i]):
			if d.resource() != tlsRoutes {
				return nil
			}
		case older(installed[i].Annotations[consts.BundleVersionAnnotation], d.Annotations[consts.BundleVersionAnnotation]):
			list = append(list, d)
		}
	}
	return list
}

func older(installed, packaged string) bool {
	have, err := version.ParseSemantic(installed)
	return err != nil || have.LessThan(version.MustParseSemantic(packaged))
}

// install installs the CustomResourceDefinitions, unless others have done that.
func (c clients) install(ctx context.Context) error {
	packaged, err := definitions()
	if err != nil {
		return err
	}
	crds := c.metadata.Resource(placeholder.Resource)
	list, err := crds.List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list CustomResourceDefinitions: %w", err)
	}
	installed := make([]*metav1.PartialObjectMetadata, len(list.Items))
	for i := range list.Items {
		installed[i] = &list.Items[i]
	}
	missing := outdated(installed, packaged)
	if len(missing) > 0 {
		c.awaitStartingPods(ctx)
	}
	for _, d := range missing {
		process.ExpectLastingData() // the API server compiles its rules
		if _, err := crds.Patch(ctx, d.Name, types.ApplyPatchType, d.text, metav1.PatchOptions{FieldManager: fieldManager, Force: new(true)}); err != nil {
			return fmt.Errorf("install CustomResourceDefinition %s: %w", d.Name, err)
		}
		if err := placeholder.Yield(ctx, c.dynamic, d.Name); err != nil {
			return err
		}
	}
	if len(missing) == 0 {
		return nil
	}
	log.G(ctx).WithField("version", consts.BundleVersion).Info("installed the CustomResourceDefinitions of the Gateway API")
	return poll.Until(ctx, establishTime, func(ctx context.Context) error {
		served, err := c.served(ctx)
		for _, d := range missing {
			if err == nil && !slices.Contains(served.resources, d.resource()) {
				err = fmt.Errorf("the API server does not serve %s yet", d.Name)
			}
		}
		return err
	})
}

// awaitStartingPods leaves the CPU to the first pods of a cluster, such as CoreDNS. The API server needs more
// CPU time for the definitions than these pods need for their start.
func (c clients) awaitStartingPods(ctx context.Context) {
	_ = poll.Until(ctx, podsHeadStart, func(ctx context.Context) error { // a pod can stay pending for ever
		pending, err := c.kube.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Pending", Limit: 1})
		if err == nil && len(pending.Items) > 0 {
			return errors.New("pods are starting")
		}
		return nil
	})
}

// api is what the API server serves of the Gateway API.
type api struct {
	resources []string
	version   string // of the CustomResourceDefinitions
}

// missing returns the resources that this package watches and that are not served.
func (a api) missing() []string {
	return slices.DeleteFunc(slices.Clone(watched), func(r string) bool { return slices.Contains(a.resources, r) })
}

// served returns what the API server serves. It is empty without CustomResourceDefinitions.
func (c clients) served(ctx context.Context) (api, error) {
	var a api
	list, err := c.kube.Discovery().ServerResourcesForGroupVersion(gatewayv1.GroupVersion.String())
	if apierrors.IsNotFound(err) {
		return a, nil
	}
	if err != nil {
		return a, fmt.Errorf("discover the Gateway API: %w", err)
	}
	for _, r := range list.APIResources {
		a.resources = append(a.resources, r.Name)
	}
	class, err := c.metadata.Resource(placeholder.Resource).Get(ctx, "gatewayclasses."+gatewayv1.GroupName, metav1.GetOptions{})
	if err != nil {
		return a, fmt.Errorf("read the version of the Gateway API: %w", err)
	}
	a.version = class.Annotations[consts.BundleVersionAnnotation]
	return a, nil
}
