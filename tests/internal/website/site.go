package website

import (
	"strings"
	"text/template"
)

// Site is a stateless application with a Service, and an Ingress for NAME.example.com. All sites use the
// same port, so a request to an outdated address can get the page of another one.
type Site struct {
	Name     string
	Backend  string // a site that it calls by name for each request, or ""
	Replicas int    // with 0, each node has one
	Prefers  string // the name of a node, or ""
	Address  string // of its Service, which then has the type LoadBalancer
	// NoPreStop ends its pods at once, without time for other nodes to notice.
	NoPreStop bool
	// Claim mounts a claim with the name of the site.
	Claim bool
	// NoProbe makes its pods ready as soon as they run.
	NoProbe bool
}

// page returns what the site responds with.
func (s Site) page() string { return strings.TrimSpace(s.Name + " " + s.Backend) }

// Manifests returns the objects of sites, without a namespace. The image is that of tests/cmd/web.
func Manifests(image string, sites ...Site) string {
	var text strings.Builder
	if err := manifests.Execute(&text, map[string]any{"Image": image, "Sites": sites}); err != nil {
		panic(err) // the template is constant
	}
	return text.String()
}

var manifests = template.Must(template.New("").Parse(`{{range .Sites}}
{{if .Claim}}---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{.Name}}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}{{end}}
---
apiVersion: apps/v1
kind: {{if .Replicas}}Deployment{{else}}DaemonSet{{end}}
metadata: {name: {{.Name}}}
spec:
  {{with .Replicas}}replicas: {{.}}{{end}}
  selector: {matchLabels: {site: {{.Name}}}}
  template:
    metadata: {labels: {site: {{.Name}}}}
    spec:
      {{with .Prefers}}affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [{{.}}]}]}}{{end}}
      {{if .Claim}}volumes: [{name: data, persistentVolumeClaim: {claimName: {{.Name}}}}]{{end}}
      containers:
      - name: web
        image: {{$.Image}}
        imagePullPolicy: Never
        command: [web, site, {{.Name}}]
        {{if .Claim}}volumeMounts: [{name: data, mountPath: /data}]{{end}}
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: BACKEND, value: "{{with .Backend}}http://{{.}}/{{end}}"}
        {{if not .NoProbe}}readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 10}{{end}}
        {{if not .NoPreStop}}lifecycle: {preStop: {sleep: {seconds: 2}}}{{end}}
---
apiVersion: v1
kind: Service
metadata: {name: {{.Name}}}
spec:
  selector: {site: {{.Name}}}
  ports: [{port: 80, targetPort: 8080}]
  {{with .Address}}type: LoadBalancer
  loadBalancerIP: {{.}}{{end}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: {{.Name}}}
spec:
  rules:
  - host: {{.Name}}.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: {{.Name}}, port: {number: 80}}}}]}
{{end}}`))
