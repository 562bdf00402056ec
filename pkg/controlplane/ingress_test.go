package controlplane_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/pki"
)

// ingressOperator creates Ingresses, and checks what kelp publishes for them.
type ingressOperator struct {
	testing.TB
	p      *plane
	client kubernetes.Interface
}

// ingressesArePublished checks the documents for the gateway pods, and the status and events of an
// Ingress.
func ingressesArePublished(t testing.TB, p *plane, cfg config.Config, client kubernetes.Interface) {
	t.Helper()
	cfg.Components.Disable = []string{"coredns", "metrics-server", "local-storage", "runtimes"}
	o := &ingressOperator{TB: t, p: p, client: client}
	controller := ingress.New(ingress.Options{Kubeconfig: cfg.Kubeconfig.Path, ClusterDomain: "cluster.local", Config: &latest.Value[config.Gateway]{}})
	ctx, stop := context.WithCancel(p.ctx)
	done := make(chan error, 1)
	go func() { done <- controller.Run(ctx) }() // before the namespace of the gateway exists
	packaged := manifests.NewPackaged(cfg, cfg.Kubeconfig.Path)
	(&dnsOperator{TB: t, p: p}).runUntil(packaged.Run, packaged.Ready)
	p.ready("ingress", controller.Ready)
	o.setGatewayAddress("192.0.2.80")
	o.createSecret()
	o.create(nil)

	route, certificate := "Ingress/default/shop", "Secret/default/shop"
	o.awaitDocuments("with an Ingress", "Ingress/http", "Ingress/https", route, certificate)
	o.awaitStatus("192.0.2.80")
	o.awaitEvent("requests get the status 503: the Service web does not exist; annotations that kelp does not support: nginx.ingress.kubernetes.io/unknown")
	p.ready("the certificate of the listener", func(context.Context) error {
		if secrets := o.documents(); !strings.Contains(string(secrets["Ingress/https"].Data[routing.Key]), secrets[certificate].Name) {
			return fmt.Errorf("the listener does not use the certificate: %s", secrets["Ingress/https"].Data[routing.Key])
		}
		return nil
	})
	// A Service that is created later, and a deleted document.
	must(client.CoreV1().Services("default").Create(p.ctx, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: intstr.FromInt32(8080)}}},
	}, metav1.CreateOptions{}))(t)
	p.ready("the backend of the route", func(context.Context) error {
		if text := string(o.documents()[route].Data[routing.Key]); !strings.Contains(text, `"portName":"http"`) {
			return errors.New(text)
		}
		return nil
	})
	if err := client.CoreV1().Secrets(routing.Namespace).Delete(p.ctx, o.documents()[route].Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	o.awaitDocuments("after its route was deleted", "Ingress/http", "Ingress/https", route, certificate)
	o.setGatewayAddress("192.0.2.81")
	o.awaitStatus("192.0.2.81")

	o.setClass("other")
	o.awaitDocuments("with the class of another controller", "Ingress/http", "Ingress/https")
	o.awaitStatus("")
	o.setClass("kelp")
	o.awaitStatus("192.0.2.81")
	stop()
	if err := errors.Join(<-done, controller.Remove(p.ctx)); err != nil {
		t.Error(err)
	}
	o.awaitDocuments("after the gateway was disabled")
	o.awaitStatus("")
	if err := client.NetworkingV1().Ingresses("default").Delete(p.ctx, "shop", metav1.DeleteOptions{}); err != nil {
		t.Error(err)
	}
}

func (o *ingressOperator) setGatewayAddress(ip string) {
	o.Helper()
	o.p.ready("the address of the gateway", func(ctx context.Context) error {
		s, err := o.client.CoreV1().Services(routing.Namespace).Get(ctx, "gateway", metav1.GetOptions{})
		if err != nil {
			return err
		}
		s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: ip}}
		_, err = o.client.CoreV1().Services(routing.Namespace).UpdateStatus(ctx, s, metav1.UpdateOptions{})
		return err
	})
}

func (o *ingressOperator) createSecret() {
	o.Helper()
	ca := must(pki.NewCA("test", time.Now()))(o)
	pair := must(ca.IssueServing(time.Now(), time.Hour, "shop.example.com"))(o)
	must(o.client.CoreV1().Secrets("default").Create(o.p.ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "shop"}, Type: corev1.SecretTypeTLS, Data: map[string][]byte{corev1.TLSCertKey: pair.Cert, corev1.TLSPrivateKeyKey: pair.Key},
	}, metav1.CreateOptions{}))(o)
}

// create creates an Ingress. Without a class, the API server sets the default one.
func (o *ingressOperator) create(class *string) {
	o.Helper()
	prefix := networkingv1.PathTypePrefix
	in := must(o.client.NetworkingV1().Ingresses("default").Create(o.p.ctx, &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{Name: "shop", Annotations: map[string]string{"nginx.ingress.kubernetes.io/unknown": "true"}},
		Spec: networkingv1.IngressSpec{
			IngressClassName: class, TLS: []networkingv1.IngressTLS{{Hosts: []string{"shop.example.com"}, SecretName: "shop"}},
			Rules: []networkingv1.IngressRule{{Host: "shop.example.com", IngressRuleValue: networkingv1.IngressRuleValue{HTTP: &networkingv1.HTTPIngressRuleValue{
				Paths: []networkingv1.HTTPIngressPath{{Path: "/", PathType: &prefix, Backend: networkingv1.IngressBackend{
					Service: &networkingv1.IngressServiceBackend{Name: "web", Port: networkingv1.ServiceBackendPort{Number: 80}},
				}}},
			}}}},
		},
	}, metav1.CreateOptions{}))(o)
	if in.Spec.IngressClassName == nil || *in.Spec.IngressClassName != "kelp" {
		o.Errorf("the default class is %v, want kelp", in.Spec.IngressClassName)
	}
}

func (o *ingressOperator) setClass(name string) {
	o.Helper()
	o.p.ready("class "+name, func(ctx context.Context) error {
		in, err := o.client.NetworkingV1().Ingresses("default").Get(ctx, "shop", metav1.GetOptions{})
		if err != nil {
			return err
		}
		in.Spec.IngressClassName = &name
		_, err = o.client.NetworkingV1().Ingresses("default").Update(ctx, in, metav1.UpdateOptions{})
		return err
	})
}

// documents returns the published Secrets by the object for which they were written.
func (o *ingressOperator) documents() map[string]*corev1.Secret {
	o.Helper()
	list := must(o.client.CoreV1().Secrets(routing.Namespace).List(o.p.ctx, metav1.ListOptions{LabelSelector: routing.SourceLabel + "=ingress"}))(o)
	found := map[string]*corev1.Secret{"Ingress/default/shop": {}}
	for i := range list.Items {
		found[list.Items[i].Annotations[documents.ObjectAnnotation]] = &list.Items[i]
	}
	return found
}

func (o *ingressOperator) awaitDocuments(when string, want ...string) {
	o.Helper()
	slices.Sort(want)
	o.p.ready("documents "+when, func(context.Context) error {
		var got []string
		for object, secret := range o.documents() {
			if secret.Name != "" {
				got = append(got, object)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("there are documents for %v, want %v", got, want)
		}
		return nil
	})
}

func (o *ingressOperator) awaitStatus(ip string) {
	o.Helper()
	o.p.ready("status of the Ingress", func(ctx context.Context) error {
		in, err := o.client.NetworkingV1().Ingresses("default").Get(ctx, "shop", metav1.GetOptions{})
		if err != nil {
			return err
		}
		got := ""
		for _, i := range in.Status.LoadBalancer.Ingress {
			got += i.IP
		}
		if got != ip {
			return fmt.Errorf("it has the address %q, want %q", got, ip)
		}
		return nil
	})
}

// awaitEvent waits for the only event about the Ingress.
func (o *ingressOperator) awaitEvent(text string) {
	o.Helper()
	o.p.ready("event of the Ingress", func(ctx context.Context) error {
		list, err := o.client.CoreV1().Events("default").List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.kind=Ingress"})
		if err != nil {
			return err
		}
		var got []string
		for _, e := range list.Items {
			got = append(got, e.Message)
		}
		if !slices.Equal(got, []string{text}) {
			return fmt.Errorf("events %q", got)
		}
		return nil
	})
}
