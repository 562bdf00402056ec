package main

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// GatewayFigures are the results for the gateway, and for Debian's nginx with the same route. nginx
// runs in the network namespace of the gateway pod, so the requests take the same way.
type GatewayFigures struct {
	FirstResponse float64 `json:"ingressFirstResponseSeconds"`
	Memory        float64 `json:"idlePodPSSMegabytes"`
	Throughput    float64 `json:"requestsPerSecond"` // with 32 connections
	Nginx         float64 `json:"nginxRequestsPerSecond"`
	P99           float64 `json:"p99Milliseconds"` // with 4 connections
	NginxP99      float64 `json:"nginxP99Milliseconds"`
}

const (
	siteHost  = "site.example"
	largePath = "/large" // a file in /run
	sitePort  = 8000     // of the nginx that is the backend
	nginxPort = 8001     // of the nginx that is the proxy
)

// nginxConfig has the parameters PORT and LOCATION.
const nginxConfig = `daemon on; pid /run/nginx-%[1]d.pid; error_log /dev/null; worker_processes auto;
events { worker_connections 1024; }
http {
	access_log off; keepalive_requests 1000000000;
	%[3]s
	server { listen %[1]d; server_name ` + siteHost + `; location / { %[2]s } }
}
`

// measureGateway measures an Ingress whose backend responds with a short text.
func (m *subject) measureGateway(ctx context.Context, f *Figures) error {
	if m.isSeparate() {
		return nil
	}
	memory, err := m.host.Shell(ctx, `awk '/^Pss:/ {print $2}' /proc/$(pidof kelp-gateway)/smaps_rollup`)
	if err != nil {
		return fmt.Errorf("read memory of the gateway: %w", err)
	}
	kilobytes, err := strconv.ParseFloat(strings.TrimSpace(memory), 64)
	if err != nil {
		return fmt.Errorf("read memory of the gateway: %w", err)
	}
	f.Gateway.Memory = kilobytes / 1024
	backend, err := m.createSite(ctx)
	if err != nil {
		return err
	}
	if f.Gateway.FirstResponse, err = m.createIngress(ctx); err != nil {
		return err
	}
	upstream := fmt.Sprintf("upstream site { server %s:%d; keepalive 64; keepalive_requests 1000000000; }", backend, sitePort)
	location := `proxy_pass http://site; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host; proxy_set_header X-Forwarded-For $remote_addr;`
	if err := m.startNginx(ctx, "kelp-gateway", nginxPort, location, upstream); err != nil {
		return err
	}
	return m.compareProxies(ctx, f)
}

// startNginx starts nginx in the network namespace of the newest process with a name.
func (m *subject) startNginx(ctx context.Context, process string, port int, location, more string) error {
	path := fmt.Sprintf("/root/nginx-%d.conf", port)
	if err := m.host.WriteFile(ctx, path, fmt.Sprintf(nginxConfig, port, location, more)); err != nil {
		return err
	}
	_, err := m.host.Shell(ctx, fmt.Sprintf("nsenter --net=/proc/$(pgrep --newest --exact %s)/ns/net nginx -c %s", process, path))
	return err
}

// createSite creates a pod with a web server, and a Service. It returns the address of the pod.
func (m *subject) createSite(ctx context.Context) (string, error) {
	labels := map[string]string{"app": "site"}
	pods := m.client.CoreV1().Pods("default")
	if _, err := pods.Create(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "site", Labels: labels}, Spec: webPod()}, metav1.CreateOptions{}); err != nil {
		return "", fmt.Errorf("create pod of the site: %w", err)
	}
	if _, err := m.client.CoreV1().Services("default").Create(ctx, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "site"},
		Spec:       corev1.ServiceSpec{Selector: labels, Ports: []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(sitePort)}}},
	}, metav1.CreateOptions{}); err != nil {
		return "", fmt.Errorf("create service of the site: %w", err)
	}
	address := ""
	if _, err := since(ctx, time.Now(), "the pod of the site is ready", func(ctx context.Context) error {
		pod, err := pods.Get(ctx, "site", metav1.GetOptions{})
		if err == nil && !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }) {
			return fmt.Errorf("it is %s", pod.Status.Phase)
		}
		if err == nil {
			address = pod.Status.PodIP
		}
		return err
	}); err != nil {
		return "", err
	}
	return address, m.startNginx(ctx, "web", sitePort, `default_type text/plain; location `+largePath+` { root /run; } return 200 "hello\n";`, "")
}

// createIngress returns the time from the creation of the Ingress until its first response.
func (m *subject) createIngress(ctx context.Context) (float64, error) {
	prefix := networkingv1.PathTypePrefix
	began := time.Now()
	if _, err := m.client.NetworkingV1().Ingresses("default").Create(ctx, &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{Name: "site"},
		Spec: networkingv1.IngressSpec{Rules: []networkingv1.IngressRule{{Host: siteHost, IngressRuleValue: networkingv1.IngressRuleValue{HTTP: &networkingv1.HTTPIngressRuleValue{
			Paths: []networkingv1.HTTPIngressPath{{Path: "/", PathType: &prefix, Backend: networkingv1.IngressBackend{
				Service: &networkingv1.IngressServiceBackend{Name: "site", Port: networkingv1.ServiceBackendPort{Number: 80}},
			}}},
		}}}}},
	}, metav1.CreateOptions{}); err != nil {
		return 0, fmt.Errorf("create Ingress: %w", err)
	}
	client := http.Client{Transport: &http.Transport{DialContext: m.host.Dial, DisableKeepAlives: true}}
	return since(ctx, began, "the Ingress responds", func(ctx context.Context) error {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.host.Address+"/", nil)
		if err != nil {
			return err
		}
		r.Host = siteHost
		response, err := client.Do(r)
		if err == nil && response.StatusCode != http.StatusOK {
			err = fmt.Errorf("status %s", response.Status)
		}
		return err
	})
}

// compareProxies measures both proxies alternately, and stores the medians.
func (m *subject) compareProxies(ctx context.Context, f *Figures) error {
	pods, err := m.client.CoreV1().Pods("kelp-gateway").List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=gateway"})
	if err != nil || len(pods.Items) == 0 {
		return fmt.Errorf("find the gateway pod: %w", err)
	}
	runs := []struct {
		connections, port int
		result            func(wrk) float64
		into              *float64
	}{
		{32, 80, wrk.throughput, &f.Gateway.Throughput}, {32, nginxPort, wrk.throughput, &f.Gateway.Nginx},
		{4, 80, wrk.p99, &f.Gateway.P99}, {4, nginxPort, wrk.p99, &f.Gateway.NginxP99},
	}
	results := make([][]float64, len(runs))
	for range rounds {
		for i, c := range runs {
			out, err := m.host.Run(ctx, "wrk", "--latency", "--threads=1", fmt.Sprintf("--connections=%d", c.connections), fmt.Sprintf("--duration=%ds", max(int(m.settle.Seconds())/10, 1)),
				"--header=Host: "+siteHost, fmt.Sprintf("http://%s:%d/", pods.Items[0].Status.PodIP, c.port))
			if err != nil {
				return err
			}
			if strings.Contains(out, "Non-2xx") || strings.Contains(out, "Socket errors") {
				return fmt.Errorf("requests to port %d failed:\n%s", c.port, out)
			}
			results[i] = append(results[i], c.result(wrk(out)))
		}
	}
	for i, c := range runs {
		slices.Sort(results[i])
		*c.into = results[i][rounds/2]
	}
	return nil
}

// wrk is the output of the load generator wrk.
type wrk string

func (w wrk) throughput() float64 { return w.number(`Requests/sec:\s+([0-9.]+)()`) }
func (w wrk) p99() float64        { return w.number(`\s99%\s+([0-9.]+)(\w+)`) }

// number returns a number, in milliseconds if it is a time.
func (w wrk) number(pattern string) float64 {
	found := regexp.MustCompile(pattern).FindStringSubmatch(string(w))
	if found == nil {
		return 0
	}
	value, err := strconv.ParseFloat(found[1], 64)
	if err != nil {
		return 0
	}
	return value * map[string]float64{"": 1, "us": 0.001, "ms": 1, "s": 1000}[found[2]]
}
