package cis

import (
	"fmt"
	"regexp"
	"strings"
)

// compliant is the name of the pod that needs no privileges.
const compliant = "compliant"

// testPods are the compliant pod, and pods that each violate one control. They differ from the
// compliant one in one line, which is replaced.
var testPods = []struct{ name, line, replacement string }{
	{compliant, "", ""},
	{"privileged", "      privileged: false", "      privileged: true"},
	{"host-pid", "  hostPID: false", "  hostPID: true"},
	{"host-ipc", "  hostIPC: false", "  hostIPC: true"},
	{"host-network", "  hostNetwork: false", "  hostNetwork: true"},
	{"escalation", "      allowPrivilegeEscalation: false", "      allowPrivilegeEscalation: true"},
	{"root", "      runAsNonRoot: true", "      runAsNonRoot: false"},
	{"net-raw", "        drop: [ALL]", "        drop: [ALL]\n        add: [NET_RAW]"},
	{"capabilities", "        drop: [ALL]", "        drop: []"},
	{"host-path", "    emptyDir: {}", "    hostPath: {path: /tmp}"},
	{"host-port", "    - containerPort: 8080", "    - containerPort: 8080\n      hostPort: 18080"},
}

const compliantPod = `---
apiVersion: v1
kind: Pod
metadata: {name: cis-NAME}
spec:
  hostPID: false
  hostIPC: false
  hostNetwork: false
  volumes:
  - name: v
    emptyDir: {}
  containers:
  - name: c
    image: example.test/none:1
    ports:
    - containerPort: 8080
    securityContext:
      privileged: false
      allowPrivilegeEscalation: false
      runAsNonRoot: true
      seccompProfile: {type: RuntimeDefault}
      capabilities:
        drop: [ALL]
`

// podManifests returns the manifests of all test pods.
func podManifests() string {
	var b strings.Builder
	for _, p := range testPods {
		text := strings.Replace(compliantPod, "NAME", p.name, 1)
		if p.line != "" {
			text = strings.Replace(text, p.line+"\n", p.replacement+"\n", 1)
		}
		if p.name == "privileged" { // the API server rejects both fields together
			text = strings.Replace(text, "      allowPrivilegeEscalation: false\n", "", 1)
		}
		b.WriteString(text)
	}
	return b.String()
}

var (
	created   = regexp.MustCompile(`pod/cis-(\S+) created`)
	forbidden = regexp.MustCompile(`pods "cis-([^"]+)" is forbidden: violates PodSecurity`)
)

// parseAdmitted returns from the output of kubectl which test pods the API server accepts. It
// returns an error if the output does not mention one.
func parseAdmitted(output string) (map[string]bool, error) {
	list := map[string]bool{}
	for _, m := range created.FindAllStringSubmatch(output, -1) {
		list[m[1]] = true
	}
	for _, m := range forbidden.FindAllStringSubmatch(output, -1) {
		list[m[1]] = false
	}
	for _, p := range testPods {
		if _, ok := list[p.name]; !ok {
			return nil, fmt.Errorf("the output of kubectl does not mention the pod %q: %s", p.name, output)
		}
	}
	return list, nil
}
