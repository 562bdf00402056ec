package traefik

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	strictjson "sigs.k8s.io/json"
)

// Kinds of the objects.
const (
	MiddlewareKind   = "Middleware"
	IngressRouteKind = "IngressRoute"
	// ServersTransportKind has a definition only so that files with it apply. The event of a route reports it.
	ServersTransportKind = "ServersTransport"
)

// The API groups and their version. OldGroup is that of Traefik 2.
const (
	Group    = "traefik.io"
	OldGroup = "traefik.containo.us"
	Version  = "v1alpha1"
)

// Resource returns the resource of a kind.
func Resource(group, kind string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: group, Version: Version, Resource: strings.ToLower(kind) + "s"}
}

// IsDefaultOptions reports whether the name of a TLSOption is that of the options for all routes.
func IsDefaultOptions(name string) bool { return name == "" || name == "default" }

// Middleware changes or checks requests. Its spec has one key, which is its type.
type Middleware struct {
	metav1.ObjectMeta
	Spec map[string]json.RawMessage
}

// Reference names a Middleware. A name with a provider, such as shop-auth@kubernetescrd, contains the
// namespace.
type Reference struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
}

// IngressRoute assigns requests to Services.
type IngressRoute struct {
	metav1.ObjectMeta
	Group string
	Spec  IngressRouteSpec
	// Unknown lists the fields that kelp does not know. Invalid is set if others have the wrong type.
	Unknown []string
	Invalid error
}

// IngressRouteSpec is the spec of an IngressRoute.
type IngressRouteSpec struct {
	IngressClassName string      `json:"ingressClassName"`
	EntryPoints      []string    `json:"entryPoints"`
	Routes           []Route     `json:"routes"`
	TLS              *TLS        `json:"tls"`
	ParentRefs       []Reference `json:"parentRefs"`
}

// Route is a rule of an IngressRoute.
type Route struct {
	Kind          string          `json:"kind"`
	Match         string          `json:"match"`
	Syntax        string          `json:"syntax"` // ParseRule accepts both
	Priority      int64           `json:"priority"`
	Middlewares   []Reference     `json:"middlewares"`
	Services      []Service       `json:"services"`
	Observability json.RawMessage `json:"observability"` // without effect on requests
}

// Service is a backend of a Route.
type Service struct {
	Reference
	Kind           string             `json:"kind"`
	Port           intstr.IntOrString `json:"port"`
	Scheme         string             `json:"scheme"`
	Weight         *int32             `json:"weight"`
	PassHostHeader *bool              `json:"passHostHeader"`
	Middlewares    []Reference        `json:"middlewares"`
	Sticky         struct {
		Cookie *Cookie `json:"cookie"`
	} `json:"sticky"`
	ResponseForwarding json.RawMessage `json:"responseForwarding"` // the gateway flushes streams at once
}

// Cookie is a sticky cookie.
type Cookie struct {
	Name     string `json:"name"`
	Path     string `json:"path"`
	Domain   string `json:"domain"`
	SameSite string `json:"sameSite"`
	MaxAge   int    `json:"maxAge"`
	HTTPOnly bool   `json:"httpOnly"`
	Secure   bool   `json:"secure"`
}

// TLS limits an IngressRoute to HTTPS.
type TLS struct {
	SecretName string     `json:"secretName"`
	Options    *Reference `json:"options"`
	Store      *Reference `json:"store"` // Traefik uses only the default one
	// Without a Secret, kelp gets a certificate for each host name.
	CertResolver string          `json:"certResolver"`
	Domains      json.RawMessage `json:"domains"`
}

// Convert returns the Middleware, TLSStore or IngressRoute in an unstructured object, and other values
// as they are. It is a transform for informers.
func Convert(o any) (any, error) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return o, nil
	}
	spec, err := json.Marshal(u.Object["spec"])
	if err != nil {
		return nil, fmt.Errorf("encode %s %s: %w", u.GetKind(), u.GetName(), err)
	}
	meta := metav1.ObjectMeta{
		Namespace: u.GetNamespace(), Name: u.GetName(), UID: u.GetUID(), ResourceVersion: u.GetResourceVersion(), Generation: u.GetGeneration(),
		CreationTimestamp: u.GetCreationTimestamp(), DeletionTimestamp: u.GetDeletionTimestamp(), Annotations: u.GetAnnotations(),
	}
	if u.GetKind() == MiddlewareKind {
		m := &Middleware{ObjectMeta: meta}
		_ = json.Unmarshal(spec, &m.Spec) // Compile rejects one without a type
		return m, nil
	}
	if u.GetKind() == TLSStoreKind {
		s := &TLSStore{ObjectMeta: meta, Group: u.GroupVersionKind().Group}
		s.Unknown, s.Invalid = decode(spec, &s.Spec)
		return s, nil
	}
	r := &IngressRoute{ObjectMeta: meta, Group: u.GroupVersionKind().Group}
	r.Unknown, r.Invalid = decode(spec, &r.Spec)
	return r, nil
}

// decode decodes JSON, and returns the paths of the unknown fields.
func decode(text []byte, into any) (unknown []string, err error) {
	problems, err := strictjson.UnmarshalStrict(text, into, strictjson.DisallowUnknownFields)
	for _, p := range problems {
		if field, ok := p.(strictjson.FieldError); ok {
			unknown = append(unknown, field.FieldPath())
		}
	}
	return unknown, err
}

var separators = regexp.MustCompile(`[^\pL\pN]+`)

// ID returns the name of an object in Traefik. Objects of different namespaces can have the same one.
func ID(parts ...string) string { return separators.ReplaceAllString(strings.Join(parts, "-"), "-") }
