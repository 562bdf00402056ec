package apiserver

import (
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	resourcequotav1 "k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota/v1"
	webhookadmissionv1 "k8s.io/apiserver/pkg/admission/plugin/webhook/config/apis/webhookadmission/v1"
	clientcmdv1 "k8s.io/client-go/tools/clientcmd/api/v1"
	eventratelimitv1alpha1 "k8s.io/kubernetes/plugin/pkg/admission/eventratelimit/apis/eventratelimit/v1alpha1"
	tolerationv1alpha1 "k8s.io/kubernetes/plugin/pkg/admission/podtolerationrestriction/apis/podtolerationrestriction/v1alpha1"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/document"
)

// UnknownKeys returns a problem if the API server skips a key in a file that its arguments name. Upstream
// rejects unknown keys in most of these files, but not in kubeconfigs and in those of admission plugins.
func UnknownKeys(file string, data []byte) error {
	lenient := runtime.NewSchemeBuilder(
		clientcmdv1.AddToScheme,
		eventratelimitv1alpha1.AddToScheme,
		resourcequotav1.AddToScheme,
		tolerationv1alpha1.AddToScheme,
		webhookadmissionv1.AddToScheme,
	)
	scheme := runtime.NewScheme()
	utilruntime.Must(lenient.AddToScheme(scheme))
	if err := document.UnknownKeys(scheme, data); err != nil {
		return health.Ignored("a part of "+file, err.Error(), "")
	}
	return nil
}
