package ingress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Annotations with which an IngressClass of any controller assigns itself to kelp.
const (
	// likeAnnotation names the class whose behavior it has.
	likeAnnotation = "kelp.io/serve-like"
	// fromAnnotation lists the addresses of the clients that it serves.
	fromAnnotation = "kelp.io/serve-from"
	// AllClients is the value of fromAnnotation for no limit.
	AllClients = "all"
)

// migratedController is the controller of the IngressClasses that Migration.Apply creates.
const migratedController = "kelp.io/migrated"

// Migration makes kelp serve a class with a name of the user's own, such as internal.
type Migration struct {
	Class string
	// Like is nginx, traefik or kelp.
	Like string
	// From is AllClients, or CIDRs and addresses with commas between them.
	From string
	// TakeOver allows an IngressClass of another controller.
	TakeOver bool
}

// ErrOtherController is returned by Apply for the class of another controller, without TakeOver.
var ErrOtherController = errors.New("it belongs to another controller")

// parse returns the class. If the error is not nil, its requests must be rejected.
func (m Migration) parse() (c class, err error) {
	c.name = m.Like
	if !slices.Contains([]string{nginxClass, traefikClass, kelpClass}, m.Like) {
		return c, fmt.Errorf("%q is not nginx, traefik or kelp", m.Like)
	}
	if m.From != AllClients {
		c.sources, err = routing.ParseCIDRs(strings.Split(m.From, ","))
	}
	return c, err
}

// Validate returns an error if a field is invalid.
func (m Migration) Validate() error {
	if !validName(m.Class) {
		return fmt.Errorf("%q is not the name of an IngressClass", m.Class)
	}
	_, err := m.parse()
	return err
}

// Apply creates or annotates the IngressClass.
func (m Migration) Apply(ctx context.Context, client kubernetes.Interface) error {
	classes := client.NetworkingV1().IngressClasses()
	c, err := classes.Get(ctx, m.Class, metav1.GetOptions{})
	missing := apierrors.IsNotFound(err)
	switch {
	case missing:
		c = &networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: m.Class}, Spec: networkingv1.IngressClassSpec{Controller: migratedController}}
	case err != nil:
		return err
	case !m.TakeOver && isForeign(c):
		return fmt.Errorf("%w, %s", ErrOtherController, c.Spec.Controller)
	}
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, likeAnnotation, m.Like)
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, fromAnnotation, m.From)
	if missing {
		_, err = classes.Create(ctx, c, metav1.CreateOptions{})
	} else {
		_, err = classes.Update(ctx, c, metav1.UpdateOptions{})
	}
	return err
}

// isForeign reports whether an IngressClass belongs to another controller.
func isForeign(c *networkingv1.IngressClass) bool {
	return c.Annotations[likeAnnotation] == "" && c.Spec.Controller != routing.ControllerName && c.Spec.Controller != migratedController
}

// migrated returns the class of an IngressClass with one of the annotations. It needs both, so that a
// typing error opens no site.
func migrated(c *networkingv1.IngressClass) class {
	found, err := Migration{Like: c.Annotations[likeAnnotation], From: c.Annotations[fromAnnotation]}.parse()
	if err != nil {
		found.invalid = fmt.Errorf("the annotations %s and %s of the IngressClass %s: %w", likeAnnotation, fromAnnotation, c.Name, err)
	}
	return found
}

// migrationFor returns the Migration with which kelp would serve an object, without From.
func migrationFor(s source, classes []*networkingv1.IngressClass) Migration {
	m := Migration{Class: s.className(classes), Like: nginxClass}
	hints := m.Class
	if c := classObject(m.Class, classes); c != nil {
		m.TakeOver, hints = isForeign(c), hints+" "+c.Spec.Controller
	}
	if !strings.Contains(hints, nginxClass) {
		for name := range s.Annotations {
			hints += " " + name
		}
	}
	if s.route != nil || strings.Contains(hints, traefikClass) && !strings.Contains(hints, nginxClass) {
		m.Like = traefikClass
	}
	return m
}

// command returns the command line, or "" if no IngressClass can have the name.
func (m Migration) command() string {
	if !validName(m.Class) {
		return ""
	}
	text := fmt.Sprintf("kelp ingress serve %s --like %s --from %s", m.Class, m.Like, cmp.Or(m.From, "CIDR"))
	if m.TakeOver {
		text += " --take-over"
	}
	return text
}

// ServeCommand returns the command with which kelp would serve the class of an Ingress, or "".
func ServeCommand(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) string {
	return migrationFor(source{Ingress: in}, classes).command()
}

// whyUnserved returns the problem of an object that kelp does not serve, or "" if its class belongs to a
// controller that kelp does not replace.
func whyUnserved(s source, classes []*networkingv1.IngressClass) string {
	m := migrationFor(s, classes)
	own, advice := classObject(m.Class, classes), fmt.Sprintf("run %s with the addresses of its clients, or with --from %s", m.command(), AllClients)
	switch {
	case m.Class == "":
		return ""
	case m.command() == "":
		return fmt.Sprintf("it is not served, because no IngressClass can have the name %q", m.Class)
	case own == nil:
		return fmt.Sprintf("it is not served, because the IngressClass %s does not exist: unless another controller serves it, %s", m.Class, advice)
	case own.Spec.Controller == nginxController || own.Spec.Controller == traefikController:
		return fmt.Sprintf("it is not served, because the IngressClass %s belongs to %s: unless that controller runs, %s", m.Class, own.Spec.Controller, advice)
	}
	return ""
}
