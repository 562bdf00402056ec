package kubelet

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/volume"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upstream (Kubernetes 1.37): after a boot, the kubelet mounts the volumes of a pod before its worker has
// registered its ConfigMaps and Secrets, and doubles the pause after each failure. Remove it when the mount
// waits for that. TestUpstreamSource finds this text.
const notRegistered = " not registered"

// bootTime is for how long after the start mounts wait. Later, that error is one of a pod that has ended.
const bootTime = 15 * time.Second

// awaitRegistration makes the plugins that read such objects wait for them until ctx ends.
func awaitRegistration(ctx context.Context, plugins []volume.VolumePlugin) {
	wrap := func(host kubeletHost) kubeletHost {
		return patientHost{host, whenRegistered(ctx, host.GetConfigMapFunc()), whenRegistered(ctx, host.GetSecretFunc())}
	}
	for i, p := range plugins {
		if slices.Contains([]string{"kubernetes.io/projected", "kubernetes.io/configmap", "kubernetes.io/secret"}, p.GetPluginName()) {
			plugins[i] = patientPlugin{p, wrap}
		}
	}
}

type getter[T any] = func(namespace, name string) (T, error)

func whenRegistered[T any](ctx context.Context, get getter[T]) getter[T] {
	return func(namespace, name string) (object T, err error) {
		_ = poll.Forever(ctx, func(context.Context) error { // err has the result
			object, err = get(namespace, name)
			if err != nil && strings.HasSuffix(err.Error(), notRegistered) {
				return err
			}
			return nil
		})
		return object, err
	}
}

type kubeletHost interface {
	volume.VolumeHost
	volume.KubeletVolumeHost
}

type patientPlugin struct {
	volume.VolumePlugin
	wrap func(kubeletHost) kubeletHost
}

// Init implements volume.VolumePlugin.
func (p patientPlugin) Init(host volume.VolumeHost) error {
	if ofKubelet, ok := host.(kubeletHost); ok {
		host = p.wrap(ofKubelet)
	}
	return p.VolumePlugin.Init(host)
}

type patientHost struct {
	kubeletHost
	configMap getter[*corev1.ConfigMap]
	secret    getter[*corev1.Secret]
}

// GetConfigMapFunc implements volume.VolumeHost.
func (h patientHost) GetConfigMapFunc() getter[*corev1.ConfigMap] { return h.configMap }

// GetSecretFunc implements volume.VolumeHost.
func (h patientHost) GetSecretFunc() getter[*corev1.Secret] { return h.secret }
