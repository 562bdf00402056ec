//go:build e2e

package e2e

import (
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A printed kubeconfig works on another machine without changes, for the administrator and for a user.
func TestKubeconfigForOtherMachines(t *testing.T) {
	s := scenario.SharedServer(t)
	for command, want := range map[string]string{
		"kelp kubeconfig": "system:admin",
		"kelp kubeconfig --server " + s.Address + " --user alice --group dev --group ops --ttl 1d": "alice dev ops",
	} {
		config, err := clientcmd.RESTConfigFromKubeConfig([]byte(s.MustShell(t, command)))
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		config.Dial = scenario.Env.Lab.Dial // from the network between the hosts
		client, err := kubernetes.NewForConfig(config)
		if err != nil {
			t.Fatal(err)
		}
		review, err := client.AuthenticationV1().SelfSubjectReviews().Create(t.Context(), &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
		if err != nil {
			t.Errorf("%s: %v", command, err)
			continue
		}
		user := review.Status.UserInfo
		if got := user.Username + " " + strings.Join(user.Groups, " "); !strings.HasPrefix(got, want) {
			t.Errorf("%s is for %q, want %q", command, got, want)
		}
	}
	r, err := s.Exec(t.Context(), "", "kelp", "kubeconfig", "--server", "other.example.com")
	if err != nil || r.Code != 1 || r.Stdout != "" || !strings.Contains(r.Stderr, "api.tlsSANs") {
		t.Errorf("an address that is not in the certificate: %+v, %v", r, err)
	}
	if log := s.MustShell(t, `log=$(journalctl --quiet --no-pager); test -n "$log"; printf %s "$log" | grep -c 'PRIVATE KEY' || test $? = 1`); log != "0" {
		t.Errorf("%s lines of the log have private keys", log)
	}
}
