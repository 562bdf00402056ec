package leader

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// wakeTimeout is how long a transfer waits for the volume controller of Kubernetes.
const wakeTimeout = 3 * time.Second

// wakeClaim makes Kubernetes bind a lost claim whose volume exists again. Its controller looks at a claim
// only after a change or every 15 seconds, and until then the kubelet refuses the pods.
func wakeClaim(ctx context.Context, kube kubernetes.Interface, name string) {
	namespace, short, _ := strings.Cut(name, "/")
	api := kube.CoreV1().PersistentVolumeClaims(namespace)
	err := poll.Until(ctx, wakeTimeout, func(ctx context.Context) error {
		claim, err := api.Get(ctx, short, metav1.GetOptions{})
		if err != nil || claim.Status.Phase != corev1.ClaimLost {
			return err
		}
		claim.Status.AccessModes = claim.Spec.AccessModes // the controller clears them while it sees no volume
		if _, err := api.UpdateStatus(ctx, claim, metav1.UpdateOptions{}); err != nil {
			return err
		}
		return errors.New("the claim is still lost")
	})
	if err != nil {
		log.G(ctx).WithError(err).WithField("name", name).Debug("claim is not bound yet")
	}
}
