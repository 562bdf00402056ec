package kubeclient

import (
	"strings"
	"testing"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestLongEventKeepsItsCause(t *testing.T) {
	t.Parallel()
	const cause = ": no space left on device"
	client := fake.NewClientset()
	Record(t.Context(), client, Event{Object: corev1.ObjectReference{Name: "data"}, Message: "write /" + strings.Repeat("ä", 2000) + cause, Once: true})
	events, err := client.CoreV1().Events(metav1.NamespaceDefault).List(t.Context(), metav1.ListOptions{})
	if err != nil || len(events.Items) != 1 {
		t.Fatalf("the events are %v, %v", events, err)
	}
	if got := events.Items[0].Message; len(got) > maxEventMessage || !strings.HasSuffix(got, cause) || !utf8.ValidString(got) {
		t.Errorf("the message is %q", got)
	}
}
