package helm

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Reasons of conditions, which are also those of events.
const (
	reasonInstalling  = "Installing"
	reasonDeployed    = "Deployed"
	reasonFailed      = "Failed"
	reasonUninstalled = "Uninstalled"
	reasonKept        = "Kept"
)

// withState returns a status with the conditions for a reason.
func withState(s apis.HelmChartStatus, generation int64, reason, message string) apis.HelmChartStatus {
	s.Conditions = slices.Clone(s.Conditions)
	is := func(yes bool) metav1.ConditionStatus {
		if yes {
			return metav1.ConditionTrue
		}
		return metav1.ConditionFalse
	}
	meta.SetStatusCondition(&s.Conditions, metav1.Condition{Type: apis.ChartReady, Status: is(reason == reasonDeployed), Reason: reason, Message: message, ObservedGeneration: generation})
	if reason != reasonInstalling { // during another attempt, a HelmChart that failed is still failed
		meta.SetStatusCondition(&s.Conditions, metav1.Condition{Type: apis.ChartFailed, Status: is(reason == reasonFailed), Reason: reason, Message: message, ObservedGeneration: generation})
	}
	return s
}

// maxMessage limits the messages of Helm, in bytes.
const maxMessage = 1000

// report writes the status of a HelmChart if it has changed, with an event for a new result.
func (c *connection) report(ctx context.Context, chart *apis.HelmChart, next apis.HelmChartStatus) error {
	if reflect.DeepEqual(chart.Status, next) {
		return nil
	}
	text, err := json.Marshal(map[string]any{"status": next})
	if err != nil {
		return fmt.Errorf("encode status: %w", err)
	}
	stored, err := c.dynamic.Resource(apis.HelmCharts).Namespace(chart.Namespace).Patch(ctx, chart.Name, types.MergePatchType, text, metav1.PatchOptions{FieldManager: fieldManager}, "status")
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("write status of HelmChart %s/%s: %w", chart.Namespace, chart.Name, err)
	}
	before, now := meta.FindStatusCondition(chart.Status.Conditions, apis.ChartFailed), meta.FindStatusCondition(next.Conditions, apis.ChartFailed)
	if now != nil && (before == nil || before.Reason != now.Reason || before.Message != now.Message) {
		c.event(ctx, chart.ObjectMeta, apis.HelmChartKind, now.Reason, now.Message)
	}
	chart.Status = next
	if err == nil {
		chart.Status.ObjectsRevision, _, _ = unstructured.NestedInt64(stored.Object, "status", "objectsRevision")
	}
	return nil
}

// event logs what happened to an object and records an event.
func (c *connection) event(ctx context.Context, o metav1.ObjectMeta, kind, reason, message string) {
	entry := log.G(ctx).WithField("name", o.Namespace+"/"+o.Name)
	switch {
	case kind != apis.HelmChartKind:
		entry.WithField("reason", message).Warn("ignored HelmChartConfig")
	case reason == reasonDeployed:
		entry.WithField("output", message).Info("installed Helm chart")
	case reason == reasonUninstalled:
		entry.Info("uninstalled Helm chart")
	case reason == reasonKept:
		entry.WithField("reason", message).Warn("kept release of deleted HelmChart")
	default:
		entry.WithField("reason", message).Warn("failed to install Helm chart")
	}
	kubeclient.Record(ctx, c.kube, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: apis.Helm.String(), Kind: kind, Namespace: o.Namespace, Name: o.Name, UID: o.UID},
		Warning: reason != reasonDeployed && reason != reasonUninstalled, Reason: reason, Message: message, Component: names.Helm, Once: kind != apis.HelmChartKind,
	})
}

// deployedMessage describes an installed release.
func deployedMessage(s apis.HelmChartStatus) string {
	if s.Version == "" {
		return "the release is installed"
	}
	return fmt.Sprintf("installed version %s as revision %d", s.Version, s.Revision)
}

// messageOf returns the reason of the last failure, or another text if there is none.
func messageOf(s apis.HelmChartStatus, otherwise string) string {
	if last := meta.FindStatusCondition(s.Conditions, apis.ChartFailed); last != nil && last.Status == metav1.ConditionTrue {
		return last.Message
	}
	return otherwise
}

// shorten limits the length of a message.
func shorten(text string) string { return printable.Shorten(printable.RedactValue(text), maxMessage) }
