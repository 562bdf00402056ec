package kubeclient

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Event is what happened to an object.
type Event struct {
	Object    corev1.ObjectReference
	Warning   bool
	Reason    string
	Message   string
	Component string // the part of kelp that reports it, such as snapshots
	Node      string // the node that reports it, if that is relevant
	// Once does not create the event if the object still has one with the same content.
	Once bool
}

// maxEventMessage limits the message of an event, in bytes.
const maxEventMessage = 1000

// Record creates an event. It only logs errors, because events are not essential.
func Record(ctx context.Context, client kubernetes.Interface, e Event) {
	now, namespace, kind := metav1.Now(), cmp.Or(e.Object.Namespace, metav1.NamespaceDefault), corev1.EventTypeNormal
	if e.Warning {
		kind = corev1.EventTypeWarning
	}
	meta := metav1.ObjectMeta{GenerateName: e.Object.Name + ".", Namespace: namespace}
	if e.Once {
		hash := sha256.Sum256([]byte(string(e.Object.UID) + e.Reason + e.Message))
		meta.Name = strings.TrimRight(e.Object.Name[:min(len(e.Object.Name), 200)], "-.") + "." + hex.EncodeToString(hash[:8])
	}
	if _, err := client.CoreV1().Events(namespace).Create(ctx, &corev1.Event{
		ObjectMeta:     meta,
		InvolvedObject: e.Object, Type: kind, Reason: e.Reason, Message: printable.Shorten(e.Message, maxEventMessage),
		Count: 1, FirstTimestamp: now, LastTimestamp: now,
		Source: corev1.EventSource{Component: "kelp-" + e.Component, Host: e.Node}, ReportingController: "kelp.io/" + e.Component,
	}, metav1.CreateOptions{}); err != nil && ctx.Err() == nil && !(e.Once && apierrors.IsAlreadyExists(err)) {
		log.G(ctx).WithError(err).Debug("failed to create event")
	}
}
