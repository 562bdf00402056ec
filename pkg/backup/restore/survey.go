package restore

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// The prefixes of the keys of API objects.
const (
	nodesKey   = "/registry/minions/"
	podsKey    = "/registry/pods/"
	claimsKey  = "/registry/persistentvolumeclaims/"
	volumesKey = "/registry/persistentvolumes/"
)

// repositoriesKey is the prefix of the records of volume backups in the cluster state.
const repositoriesKey = "/kelp/" + repository.Dir + "/"

// serverLabel is the label of a server's Node.
const serverLabel = "node-role.kubernetes.io/control-plane"

// original is what a snapshot says about its cluster.
type original struct {
	machines []registry.Machine // in any state
	members  []registry.Machine // those with a record that belong to the cluster
	nodes    []corev1.Node
	images   []imported.Image
	claims   []string      // as NAMESPACE/NAME
	backups  []string      // the IDs of those of its volumes
	labels   []string      // that users have given its Nodes, as KEY=VALUE; each key once
	settings config.Config // of the cluster
}

// survey reads the machines of a snapshot. Without a record, as in format 1, their Nodes describe them.
func survey(s *snapshotfile.Snapshot) (o original, err error) {
	// The settings of a newer version are reported when a new machine gets them.
	o.settings, _ = config.Default().WithClusterSettings(s.Settings, nil)
	for kv, err := range s.Keys() {
		if err != nil {
			return o, err
		}
		var node corev1.Node
		switch key := string(kv.Key); {
		case strings.HasPrefix(key, backup.MachinesKey):
			if m, err := backup.DecodeDocument[registry.Machine](kv); err == nil {
				o.machines = append(o.machines, m)
			}
		case key == backup.ImagesKey:
			catalog, _ := backup.DecodeDocument[imagestore.Catalog](kv) // a damaged one must not prevent a restore
			o.images = catalog.Images
		case strings.HasPrefix(key, repositoriesKey):
			record, _ := backup.DecodeDocument[repository.Record](kv) // nor must this
			for _, b := range record.Backups {
				o.backups = append(o.backups, b.ID)
			}
		case strings.HasPrefix(key, claimsKey):
			o.claims = append(o.claims, strings.TrimPrefix(key, claimsKey))
		case strings.HasPrefix(key, nodesKey) && backup.DecodeObject(kv, &node) == nil:
			o.nodes = append(o.nodes, node)
		}
	}
	o.members = slices.DeleteFunc(slices.Clone(o.machines), func(m registry.Machine) bool { return m.State != registry.Joined })
	for _, node := range o.nodes {
		o.addLabels(node.Labels)
		if !slices.ContainsFunc(o.machines, func(m registry.Machine) bool { return m.Name == node.Name }) {
			o.machines = append(o.machines, machineOf(node))
		}
	}
	slices.Sort(o.labels)
	return o, nil
}

func machineOf(node corev1.Node) registry.Machine {
	m := registry.Machine{Name: node.Name, Role: registry.Agent, State: registry.Joined}
	if _, isServer := node.Labels[serverLabel]; isServer {
		m.Role = registry.Server
	}
	for _, a := range node.Status.Addresses {
		if address, err := netip.ParseAddr(a.Address); err == nil {
			m.Addresses = append(m.Addresses, address)
		}
	}
	return m
}

func (o *original) addLabels(labels map[string]string) {
	for key, value := range labels {
		domain, _, _ := strings.Cut(key, "/")
		reserved := strings.HasSuffix(domain, "kubernetes.io") || strings.HasSuffix(domain, "k8s.io") || strings.HasSuffix(domain, "kelp.io")
		if !reserved {
			o.labels = withLabel(o.labels, key+"="+value)
		}
	}
}

// withLabel adds a label, KEY=VALUE, unless the list has its key.
func withLabel(labels []string, label string) []string {
	key, _, _ := strings.Cut(label, "=")
	if slices.ContainsFunc(labels, func(l string) bool { return strings.HasPrefix(l, key+"=") }) {
		return labels
	}
	return append(labels, label)
}

// apiOf returns the host and the port of a server's API.
func (o original) apiOf(m registry.Machine) (host string, port uint16) {
	host, text, _ := net.SplitHostPort(m.API)
	if number, err := strconv.ParseUint(text, 10, 16); err == nil {
		return host, uint16(number)
	}
	return host, o.settings.API.HTTPSPort
}

// hostsOf returns the addresses and names at which other machines reach a machine. For a server they
// include those of load balancers, and the virtual address.
func (o original) hostsOf(m registry.Machine) []string {
	hosts := config.Texts(slices.Concat(m.Addresses, m.External))
	if m.Role != registry.Server {
		return hosts
	}
	if host, _ := o.apiOf(m); host != "" {
		hosts = append(hosts, host)
	}
	if virtual := o.settings.API.VirtualAddress; virtual.IsValid() {
		hosts = append(hosts, virtual.String())
	}
	return append(hosts, slices.DeleteFunc(slices.Clone(m.APINames), o.isInternal)...)
}

// isInternal reports whether a name or an address of the API has a meaning only inside the cluster.
func (o original) isInternal(host string) bool {
	address, err := netip.ParseAddr(host)
	if err != nil {
		return host == "localhost" || host == "kubernetes" || strings.HasPrefix(host, "kubernetes.default")
	}
	isService := slices.ContainsFunc(o.settings.Network.ServiceCIDRs, func(p netip.Prefix) bool { return p.Contains(address) })
	return isService || address.IsLoopback()
}

// apiAddresses returns each host:port at which a server of the cluster may respond.
func (o original) apiAddresses() (list []string) {
	for _, m := range o.machines {
		if m.Role != registry.Server || m.State == registry.Evicted {
			continue
		}
		_, port := o.apiOf(m)
		for _, host := range o.hostsOf(m) {
			list = append(list, net.JoinHostPort(host, strconv.Itoa(int(port))))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
