package kubelet

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

func TestMissingNodeIsExplainedByTheAnswerToItsRegistration(t *testing.T) {
	t.Parallel()
	var answer error
	api := fake.NewClientset()
	api.PrependReactor("create", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, answer })
	var r rejection
	nodes := r.client(api).CoreV1().Nodes()
	for _, c := range []struct {
		answer error
		want   string
	}{
		{apierrors.NewForbidden(corev1.Resource("nodes"), "a", errors.New("needs the label site")), "register node a: nodes \"a\" is forbidden: needs the label site"},
		{errors.New("connection refused"), "not found"},
		{&apierrors.StatusError{ErrStatus: metav1.Status{Code: 418, Message: "a webhook denied it"}}, "register node a: a webhook denied it"},
	} {
		answer = c.answer
		_, _ = nodes.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}, metav1.CreateOptions{})
		_, err := nodes.Get(t.Context(), "a", metav1.GetOptions{})
		if got := r.explain("a", err); !strings.Contains(got.Error(), c.want) {
			t.Errorf("got %v, want %q", got, c.want)
		}
	}
}
