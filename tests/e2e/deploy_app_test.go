//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The application uses an image from the images directory. It is reachable by all kinds of Service
// addresses.
func TestDeployApplicationFromManifestsDirectory(t *testing.T) {
	s := scenario.SharedServer(t)
	file := scenario.ManifestsDir + "/shop/web.yaml"
	if err := s.WriteFile(t.Context(), file, fmt.Sprintf(scenario.AppManifest, "shop", "LoadBalancer", 8088)); err != nil {
		t.Fatal(err)
	}
	pod := s.AwaitPod(t, "shop", "app=web", scenario.PodUp)
	service := func(path string) string {
		return s.MustKubectl(t, "-n", "shop", "get", "service", "web", "-o", "jsonpath={"+path+"}")
	}
	hosts.Eventually(t, scenario.Soon, "the Service has the address of the node", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "shop", "get", "service", "web", "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}")
		if err == nil && out != s.Address {
			return fmt.Errorf("it has %q, want %s", out, s.Address)
		}
		return err
	})
	clusterIP, nodePort := service(".spec.clusterIP"), service(".spec.ports[0].nodePort")
	scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://"+clusterIP+":8088/")
	scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://"+pod.Status.PodIP+":8080/")
	scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://"+s.Address+":8088/")
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+s.Address+":8088/")
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+s.Address+":"+nodePort+"/")

	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	for _, name := range []string{"web", "web.shop", "web.shop.svc.cluster.local"} {
		hosts.Eventually(t, scenario.Soon, "a pod reaches the application as "+name, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "-n", "shop", "exec", pod.Name, "--", "web", "get", "http://"+name+":8088/")
			if err == nil && !strings.HasPrefix(out, "hello from web-") {
				return fmt.Errorf("got %q", out)
			}
			return err
		})
	}

	if _, err := s.Run(t.Context(), "rm", file); err != nil {
		t.Fatal(err)
	}
	hosts.Eventually(t, scenario.PodUp, "the application is deleted with its manifest", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "namespace", "shop", "--ignore-not-found")
		if err == nil && out != "" {
			return fmt.Errorf("still exists: %s", out)
		}
		return err
	})
}

// An archive that is copied to the images directory is imported without a restart.
func TestImageArchivesAreImportedWhileKelpRuns(t *testing.T) {
	s := scenario.SharedServer(t)
	const reference = "example.test/late:2"
	archive := scenario.Env.Lab.Dir + "/late.tar"
	if err := hosts.WriteArchive(archive, reference, scenario.Env.Image); err != nil {
		t.Fatal(err)
	}
	if err := s.CopyIn(t.Context(), archive, scenario.ImagesDir+"/late.tar"); err != nil {
		t.Fatal(err)
	}
	hosts.Eventually(t, scenario.Soon, "the image is imported", func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "ctr", "images", "ls", "-q")
		if err == nil && !strings.Contains(out, reference+"\n") {
			return fmt.Errorf("the images are %q", out)
		}
		return err
	})
	namespace := s.Namespace(t, "late")
	s.MustKubectl(t, "-n", namespace, "run", "late", "--image="+reference, "--labels=app=late", "--image-pull-policy=IfNotPresent")
	s.AwaitPod(t, namespace, "app=late", scenario.PodUp)
}
