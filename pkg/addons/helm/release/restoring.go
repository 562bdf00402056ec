package release

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

// restoreTimeout ends the wait for a restore that was interrupted. One that still runs has created
// the release and its claims by then.
const restoreTimeout = 10 * time.Minute

// ErrRestoring reports a namespace that is being restored.
var ErrRestoring = errors.New("waiting for kelp snapshot restore to finish the namespace")

// CheckNotRestoring returns ErrRestoring while a namespace is being restored. An installation would
// take the place of the release, with new passwords and empty volumes.
func CheckNotRestoring(ctx context.Context, client kubernetes.Interface, name string) error {
	namespace, err := client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		return fmt.Errorf("read namespace %s: %w", name, err)
	case fieldowner.Restoring(namespace) && time.Since(namespace.CreationTimestamp.Time) < restoreTimeout:
		return ErrRestoring
	}
	return nil
}
