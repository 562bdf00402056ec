package workloads

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// pulledURL matches the URL in the error of a pull, and captures its host and port.
var pulledURL = regexp.MustCompile(`"https?://([\w.:\[\]-]+)/`)

// localRegistryCause explains the two errors of pulls from a registry that runs in the cluster. The cause
// is empty for other errors.
func localRegistryCause(e observe.Evidence, p *corev1.Pod, image, message string) (cause, next string) {
	name, err := reference.ParseNormalizedNamed(image)
	url := pulledURL.FindStringSubmatch(message)
	if err != nil || url == nil {
		return "", ""
	}
	endpoint := url[1]
	entry := func(endpoint string) string {
		return fmt.Sprintf("add this to %s on each node: mirrors: {%q: {endpoint: [%q]}}", e.Config.Containerd.Registries, reference.Domain(name), "http://"+endpoint)
	}
	if port := loopbackNodePort(e, endpoint); port != "" && strings.Contains(message, "connection refused") {
		nodeAddress := net.JoinHostPort(cmp.Or(p.Status.HostIP, "NODE-ADDRESS"), port)
		return fmt.Sprintf("%s: %s is a node port, and node ports are closed on loopback addresses", image, port), "to pull through the address of a node, " + entry(nodeAddress)
	}
	if strings.Contains(message, "server gave HTTP response to HTTPS client") {
		return fmt.Sprintf("%s: the registry %s serves plain HTTP, but nodes use HTTPS", image, endpoint), "if you trust the network, " + entry(endpoint)
	}
	return "", ""
}

// loopbackNodePort returns the port of an endpoint such as localhost:32000, or "" if it is another address or
// no node port.
func loopbackNodePort(e observe.Evidence, endpoint string) string {
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil {
		return ""
	}
	address, _ := netip.ParseAddr(host) // a name is no loopback address
	if host != "localhost" && !address.IsLoopback() {
		return ""
	}
	for i := range e.Cluster.Services {
		for _, served := range e.Cluster.Services[i].Spec.Ports {
			if strconv.Itoa(int(served.NodePort)) == port {
				return port
			}
		}
	}
	return ""
}

// adviseImportedTags names the imported images that differ from an image only in their tag. Without a registry,
// a mistyped tag looks like a fault of the network.
func adviseImportedTags(e observe.Evidence, image string) []string {
	wanted, err := reference.ParseDockerRef(image)
	if err != nil {
		return nil
	}
	if _, hasDigest := wanted.(reference.Digested); hasDigest { // the list of names cannot show that it is missing
		return nil
	}
	var others []string
	for _, imported := range e.Images.List {
		name, err := reference.ParseDockerRef(imported.Name)
		if err != nil || name.Name() != wanted.Name() {
			continue
		}
		if name.String() == wanted.String() {
			return nil
		}
		others = append(others, reference.FamiliarString(name))
	}
	if len(others) == 0 {
		return nil
	}
	return []string{"check the tag: kelp image list lacks this tag, but has " + issue.FirstNames(others)}
}

// architectureOf names that of the node of a pod. A user may be unable to list the nodes.
func architectureOf(e observe.Evidence, p *corev1.Pod) string {
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; n.Name == p.Spec.NodeName {
			return "the architecture " + n.Status.NodeInfo.Architecture
		}
	}
	return "the architecture"
}
