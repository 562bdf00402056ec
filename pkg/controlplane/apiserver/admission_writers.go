package apiserver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/warning"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	"k8s.io/kubernetes/pkg/apis/apps"
	"k8s.io/kubernetes/pkg/apis/core"
	coreconversion "k8s.io/kubernetes/pkg/apis/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// singleWriterName is the plugin's name for disable-admission-plugins.
const singleWriterName = "SingleWriterUpdate"

// singleWriter makes the update of a single pod with a claim stop the old pod first. Otherwise two databases
// would run on the same files. The node keeps the new pod from the volume until the old pod has ended.
type singleWriter struct {
	*admission.Handler
	client kubernetes.Interface
}

var _ admission.MutationInterface = &singleWriter{}

// addSingleWriter adds and enables the plugin.
func addSingleWriter(opts *options.ServerRunOptions) {
	addPlugin(opts, singleWriterName, &singleWriter{Handler: admission.NewHandler(admission.Create, admission.Update)})
}

// SetExternalKubeClientSet implements initializer.WantsExternalKubeClientSet.
func (p *singleWriter) SetExternalKubeClientSet(client kubernetes.Interface) { p.client = client }

// ValidateInitialization returns an error if the plugin is not initialized.
func (p *singleWriter) ValidateInitialization() error {
	if p.client == nil {
		return errors.New("missing client")
	}
	return nil
}

// Admit sets the strategy of a Deployment, and the predecessors of a new pod.
func (p *singleWriter) Admit(ctx context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	if a.GetSubresource() != "" {
		return nil
	}
	switch object := a.GetObject().(type) {
	case *apps.Deployment:
		old, _ := a.GetOldObject().(*apps.Deployment) // nil for a new Deployment
		return p.admitDeployment(ctx, a.GetNamespace(), object, old)
	case *core.Pod:
		if a.GetOperation() == admission.Create {
			return p.admitPod(ctx, a.GetNamespace(), object)
		}
	}
	return nil
}

// admitDeployment decides anew at each write, so the defaults return when the reason to replace them is gone.
func (p *singleWriter) admitDeployment(ctx context.Context, namespace string, d, old *apps.Deployment) error {
	claims, err := writableClaims(&d.Spec.Template.Spec)
	if err != nil {
		return err
	}
	requested := limitsOf(d)
	wasAdapted := old != nil && isAdapted(old)
	if wasAdapted {
		restoreDefaults(d)
	}
	if old != nil && (wasAdapted || len(claims) > 0) {
		dropLimitsOfRecreate(d, old)
	}
	if d.Spec.Replicas != 1 || limitsOf(d) != defaultLimits {
		return nil
	}
	claim, err := p.firstUnshared(ctx, namespace, claims)
	if claim == "" || err != nil {
		return err
	}
	if requested != stopFirstLimits {
		warning.AddWarning(ctx, "", fmt.Sprintf("Deployment %s has one pod that writes to claim %s, so its updates stop the old pod first (maxSurge: 0, maxUnavailable: 1); "+
			"if two pods can share the data, set maxSurge: 1 and maxUnavailable: 0", d.Name, claim))
	}
	return adapt(d)
}

func writableClaims(internal *core.PodSpec) (claims []string, _ error) {
	var spec corev1.PodSpec
	if err := coreconversion.Convert_core_PodSpec_To_v1_PodSpec(internal, &spec, nil); err != nil {
		return nil, fmt.Errorf("convert pod: %w", err)
	}
	for _, m := range podclaims.Writable(&spec) {
		if m.Claim != "" && !slices.Contains(claims, m.Claim) {
			claims = append(claims, m.Claim)
		}
	}
	return claims, nil
}

// firstUnshared returns a claim that is not ReadWriteMany, or "". A claim that does not exist yet counts: the
// strategy matters only at the next update, which asks again.
func (p *singleWriter) firstUnshared(ctx context.Context, namespace string, claims []string) (string, error) {
	for _, name := range claims {
		if len(rest.IsValidPathSegmentName(name)) > 0 {
			continue // no claim can have this name, and the client refuses it
		}
		claim, err := p.client.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return name, nil
		}
		if err != nil {
			return "", fmt.Errorf("get claim %s: %w", name, err)
		}
		if !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany) {
			return name, nil
		}
	}
	return "", nil
}
