package coexist

import (
	"bytes"
	"fmt"
	"io"
	"net/http"

	"github.com/containerd/log"
	"github.com/emicklei/go-restful/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensions "k8s.io/apiextensions-apiserver/pkg/apiserver"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/placeholder"
)

const (
	definitionsPath = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	// maxBody is the limit of the API server for the size of a request.
	maxBody = 3 << 20
)

// ReplacePlaceholders makes the server of CustomResourceDefinitions update a placeholder when a client
// creates the real definition. Helm 3 only creates definitions, and skips those that exist.
func ReplacePlaceholders(target genericapiserver.DelegationTarget) error {
	server, ok := target.(*genericapiserver.GenericAPIServer)
	if !ok {
		return fmt.Errorf("server of CustomResourceDefinitions has unknown type %T", target)
	}
	server.Handler.GoRestfulContainer.Filter(func(r *restful.Request, w *restful.Response, chain *restful.FilterChain) {
		if createsRealDefinition(r.Request) {
			replaced, err := replace(server.LoopbackClientConfig, r.Request)
			if replaced != nil {
				responsewriters.WriteRawJSON(http.StatusCreated, replaced, w)
				return
			}
			log.G(r.Request.Context()).WithError(err).Debug("definition replaces no placeholder")
		}
		chain.ProcessFilter(r, w) // reports what is wrong with the request
	})
	return nil
}

func createsRealDefinition(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == definitionsPath && r.URL.Query().Get("fieldManager") != placeholder.TraefikManager
}

// replace returns the definition with which it has replaced a placeholder, or nil. The body of the
// request can be read again.
func replace(loopback *rest.Config, r *http.Request) (*unstructured.Unstructured, error) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), r.Body))
	if err != nil || len(body) == maxBody {
		return nil, err
	}
	var next, installed apiextensionsv1.CustomResourceDefinition
	if err := runtime.DecodeInto(apiextensions.Codecs.UniversalDeserializer(), body, &next); err != nil {
		return nil, err
	}
	definitions, err := asSender(loopback, r)
	if err != nil {
		return nil, err
	}
	live, err := definitions.Get(r.Context(), next.Name, metav1.GetOptions{})
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, &installed)
	}
	if err != nil || !placeholder.YieldsTo(installed, next) {
		return nil, err
	}
	next.TypeMeta, next.ResourceVersion, next.Finalizers = installed.TypeMeta, installed.ResourceVersion, installed.Finalizers
	if live.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(&next); err != nil {
		return nil, err
	}
	query := r.URL.Query()
	return definitions.Update(r.Context(), live, metav1.UpdateOptions{FieldManager: query.Get("fieldManager"), DryRun: query["dryRun"]})
}

// asSender returns a client with the identity of a request, so that authorization, admission and the
// audit log treat the update as one of that user.
func asSender(loopback *rest.Config, r *http.Request) (dynamic.ResourceInterface, error) {
	user, known := request.UserFrom(r.Context())
	if !known || user.GetName() == "" {
		return nil, fmt.Errorf("request for %s has no user", r.URL.Path)
	}
	config := rest.CopyConfig(loopback)
	config.UserAgent = r.UserAgent()
	config.Impersonate = rest.ImpersonationConfig{UserName: user.GetName(), UID: user.GetUID(), Groups: user.GetGroups(), Extra: user.GetExtra()}
	clients, err := kubeclient.For(config)
	if err != nil {
		return nil, err
	}
	return clients.Dynamic.Resource(placeholder.Resource), nil
}
