package objects

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Setting is a ConfigMap or a Secret without its values.
type Setting struct {
	metav1.ObjectMeta
	Missing bool
	// Services are the existing Services whose names occur in its values.
	Services []Name
	// Addresses are those in the values of a ConfigMap, by their key. No part of a Secret may be shown.
	Addresses map[string][]Address
}

// ReadSettings adds some ConfigMaps and Secrets to a map. It omits the objects that the user may not read.
func (c Client) ReadSettings(ctx context.Context, into map[Name]Setting, names []Name, services ServiceNames) error {
	var adding sync.Mutex
	var reading errgroup.Group
	reading.SetLimit(parallelReads)
	for _, name := range names {
		reading.Go(func() error {
			meta, values, err := c.valuesOf(ctx, name)
			if apierrors.IsForbidden(err) {
				return nil
			}
			if err != nil && !apierrors.IsNotFound(err) {
				return fmt.Errorf("read %s %s/%s: %w", name.Kind, name.Namespace, name.Name, err)
			}
			delete(meta.Annotations, corev1.LastAppliedConfigAnnotation) // it repeats the values
			setting := Setting{ObjectMeta: meta, Missing: err != nil, Addresses: map[string][]Address{}}
			for _, key := range slices.Sorted(maps.Keys(values)) {
				setting.Services = append(setting.Services, services.In(name.Namespace, []string{values[key]})...)
				list := addressesIn(key, values)
				if len(list) > 0 && name.Kind == ConfigMap {
					setting.Addresses[key] = list
				}
			}
			adding.Lock()
			defer adding.Unlock()
			into[name] = setting
			return nil
		})
	}
	return reading.Wait()
}

func (c Client) valuesOf(ctx context.Context, name Name) (meta metav1.ObjectMeta, values map[string]string, err error) {
	if name.Kind == Secret {
		s, err := c.Kube.CoreV1().Secrets(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
		if err != nil {
			return meta, nil, err
		}
		values = map[string]string{}
		for key, value := range s.Data {
			values[key] = string(value)
		}
		return s.ObjectMeta, values, nil
	}
	m, err := c.Kube.CoreV1().ConfigMaps(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	if err != nil {
		return meta, nil, err
	}
	return m.ObjectMeta, m.Data, nil
}

// ServiceNames is a set of Services.
type ServiceNames map[Name]bool

// NamesOfServices returns the set of the Services in some lists.
func NamesOfServices(lists ...[]corev1.Service) ServiceNames {
	names := ServiceNames{}
	for _, list := range lists {
		for i := range list {
			names[Name{Kind: "Service", Namespace: list[i].Namespace, Name: list[i].Name}] = true
		}
	}
	return names
}

// word matches a possible host name, with the slashes before it.
var word = regexp.MustCompile(`(/*)([\w.-]+)`)

// maxSearched limits the part of a text that is searched for host names, in bytes.
const maxSearched = 64 << 10

// In returns the Services that a pod in a namespace would reach with the host names in some texts.
func (s ServiceNames) In(namespace string, texts []string) (found []Name) {
	for _, text := range texts {
		for _, match := range word.FindAllStringSubmatch(text[:min(len(text), maxSearched)], -1) {
			if match[1] == "/" { // a part of a path
				continue
			}
			for _, name := range meaningsOfHost(match[2], namespace) {
				if s[name] && !slices.Contains(found, name) {
					found = append(found, Name{Kind: name.Kind, Namespace: strings.Clone(name.Namespace), Name: strings.Clone(name.Name)})
				}
			}
		}
	}
	return found
}

// meaningsOfHost returns the Services that a name of the form [pod.]service[.namespace[.svc…]] can mean.
func meaningsOfHost(host, namespace string) (names []Name) {
	parts := append(strings.Split(strings.TrimSuffix(host, "."), "."), namespace)
	for i := range min(2, len(parts)-1) {
		names = append(names, Name{Kind: "Service", Namespace: parts[i+1], Name: parts[i]})
	}
	return names
}

// InPod returns the Services that the variables, arguments and probes of a pod name.
func (s ServiceNames) InPod(namespace string, spec *corev1.PodSpec) []Name {
	return s.In(namespace, textsOf(spec))
}

// textsOf returns the parts of a pod that can contain the address of a Service.
func textsOf(spec *corev1.PodSpec) (texts []string) {
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		texts = slices.Concat(texts, c.Command, c.Args)
		for _, variable := range c.Env {
			texts = append(texts, variable.Value)
		}
		for _, probe := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
			if probe != nil && probe.Exec != nil {
				texts = append(texts, probe.Exec.Command...)
			}
		}
	}
	return texts
}
