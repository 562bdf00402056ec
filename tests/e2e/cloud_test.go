//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	cloudprovider "k8s.io/cloud-provider"
	cloudnode "k8s.io/cloud-provider/controllers/node"
	"k8s.io/cloud-provider/controllers/nodelifecycle"
	controllermetrics "k8s.io/component-base/metrics/prometheus/controllers"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const cloudZone = "zone-a"

// providerID returns the ID of an instance in the format of the guide's cloud.
func providerID(instance string) string { return "aws:///" + cloudZone + "/" + instance }

// instance is a host of the cloud.
type instance struct{ id, hostname, address string }

// cloud is a cloud provider whose instances are test hosts. It has no load balancers, routes or zones API.
type cloud struct {
	cloudprovider.Interface
	running sync.Map // instance by host name
}

func (c *cloud) Instances() (cloudprovider.Instances, bool)     { return nil, false }
func (c *cloud) InstancesV2() (cloudprovider.InstancesV2, bool) { return c, true }
func (c *cloud) ProviderName() string                           { return "test-hosts" }

// find returns the running instance of a Node. Like real providers, it uses the name only if the Node
// has no provider ID.
func (c *cloud) find(node *corev1.Node) (instance, bool) {
	found, _ := c.running.Load(node.Name)
	i, ok := found.(instance)
	return i, ok && (node.Spec.ProviderID == "" || node.Spec.ProviderID == providerID(i.id))
}

func (c *cloud) InstanceExists(_ context.Context, node *corev1.Node) (bool, error) {
	_, exists := c.find(node)
	return exists, nil
}

func (c *cloud) InstanceShutdown(context.Context, *corev1.Node) (bool, error) { return false, nil }

func (c *cloud) InstanceMetadata(_ context.Context, node *corev1.Node) (*cloudprovider.InstanceMetadata, error) {
	i, exists := c.find(node)
	if !exists {
		return nil, cloudprovider.InstanceNotFound
	}
	return &cloudprovider.InstanceMetadata{
		ProviderID: providerID(i.id), InstanceType: "small", Zone: cloudZone, Region: "lab",
		NodeAddresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: i.address}, {Type: corev1.NodeInternalDNS, Address: i.hostname + ".internal"}},
	}, nil
}

// runControllers runs upstream's cloud node and node lifecycle controllers, until stop is called or the
// test ends.
func (c *cloud) runControllers(t *testing.T, s *scenario.Server) (stop func()) {
	t.Helper()
	client := s.Client(t)
	factory := informers.NewSharedInformerFactory(client, 0)
	nodes, err := cloudnode.NewCloudNodeController(factory.Core().V1().Nodes(), client, c, 10*time.Second, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	lifecycle, err := nodelifecycle.NewCloudNodeLifecycleController(factory.Core().V1().Nodes(), client, c, time.Second, 1)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	factory.StartWithContext(ctx)
	metrics := controllermetrics.NewControllerManagerMetrics(c.ProviderName())
	var running sync.WaitGroup
	running.Go(func() { nodes.RunWithContext(ctx, metrics) })
	running.Go(func() { lifecycle.Run(ctx, metrics) })
	stop = func() {
		cancel()
		running.Wait()
		factory.Shutdown()
	}
	t.Cleanup(stop)
	return stop
}

// cloudInitConfig lets cloud-init read only local files: it never looks for a metadata service or a
// disk. It runs only the modules that kelp's user data needs.
const cloudInitConfig = `datasource_list: [NoCloud]
datasource: {NoCloud: {fs_label: null}}
network: {config: disabled}
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
system_info: {distro: debian}
`

// unpackCloudInit returns a directory with the files of Debian's cloud-init.
func unpackCloudInit(t *testing.T) string {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "../../scripts/cloud-init").CombinedOutput(); err != nil {
		t.Fatalf("unpack cloud-init: %v\n%s", err, out)
	}
	dir, err := filepath.Abs("../../.build/cloud-init")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// launch boots a host without kelp, and runs the stages of cloud-init with user data. The instance gets
// the address of a terminated one, or a new one if it has none.
func (c *cloud) launch(t *testing.T, i instance, userData string) (*scenario.Server, instance) {
	t.Helper()
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: "cloud-" + i.id, IPv4Only: true, Bind: map[string]string{"/mnt/cloud-init": unpackCloudInit(t)}})
	if err != nil {
		t.Fatal(err)
	}
	s := &scenario.Server{Host: h}
	s.StopAfter(t)
	if i.address == "" {
		i.address = h.Address
	}
	s.MustShell(t, fmt.Sprintf("hostname %s; ip -4 address flush dev host0; ip address add %s/24 dev host0; ip route replace default via %s", i.hostname, i.address, hosts.Gateway))
	if err := s.CopyIn(t.Context(), scenario.Env.Archive, scenario.ImagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "cp -r /mnt/cloud-init/usr /; rm -rf /etc/cloud /var/lib/cloud")
	s.MustWriteFile(t, "/etc/cloud/cloud.cfg", cloudInitConfig)
	s.MustWriteFile(t, "/var/lib/cloud/seed/nocloud/meta-data", fmt.Sprintf("instance-id: %s\nlocal-hostname: %s\navailability-zone: %s\n", i.id, i.hostname, cloudZone))
	s.MustWriteFile(t, "/var/lib/cloud/seed/nocloud/user-data", userData)
	c.running.Store(i.hostname, i)
	s.MustShell(t, `for stage in 'init --local' init 'modules --mode=config' 'modules --mode=final'; do cloud-init $stage; done >/var/log/cloud-init-output.log 2>&1 ||
		{ tail -n 40 /var/log/cloud-init-output.log; exit 1; }`)
	return s, i
}

// terminate switches an instance off for good.
func (c *cloud) terminate(t *testing.T, s *scenario.Server, i instance) {
	t.Helper()
	if err := s.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.running.Delete(i.hostname)
}
