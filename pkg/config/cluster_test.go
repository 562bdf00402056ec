package config

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestServerAddress(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"https://10.0.0.1:6443": "10.0.0.1:6443", "https://kelp.example/": "kelp.example:6443", "10.0.0.1": "10.0.0.1:6443",
		"kelp:7443": "kelp:7443", "https://[fd00::1]": "[fd00::1]:6443", "[fd00::1]:1": "[fd00::1]:1",
	} {
		if got, err := ServerAddress(text); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "http://10.0.0.1:6443", "https://", "https://a/b", "https://a?b", "https://u:p@a", "https://a:b:c"} {
		if got, err := ServerAddress(text); err == nil {
			t.Errorf("%q was read as %s", text, got)
		}
	}
}

func TestClusterSettingsReplaceDefaults(t *testing.T) {
	t.Parallel()
	cluster := Default()
	cluster.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.7.0.0/16")}
	cluster.Network.ClusterDomain = "c.example"
	cluster.Network.Backend = BackendHostGW
	cluster.Components.Disable = []string{"coredns"}
	cluster.Token, cluster.Node.Name = "secret", "server"
	wide := cluster.ClusterSettings()
	if _, there := wide["token"]; there || wide["node.name"] != nil {
		t.Errorf("the cluster's settings contain others: %v", wide)
	}
	wide["network.future"] = []string{"x"}
	got, err := Default().WithClusterSettings(wide, Origins{})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(wide["network.clusterCIDRs"], got.ClusterSettings()["network.clusterCIDRs"]); diff != "" {
		t.Error(diff)
	}
	delete(wide, "network.future")
	if diff := cmp.Diff(wide, got.ClusterSettings()); diff != "" {
		t.Error(diff)
	}
	if got.Node.Name != "" || got.Token != "" {
		t.Errorf("settings of the node were changed: %+v", got)
	}
}

func TestOwnValueOfClusterSettingIsRejected(t *testing.T) {
	t.Parallel()
	cluster, own := Default(), Default()
	cluster.Network.ClusterDomain = "c.example"
	own.Network.ClusterDomain = "mine.example"
	origins := Origins{"network.clusterDomain": {File: "config.yaml", Line: 3}}
	_, err := own.WithClusterSettings(cluster.ClusterSettings(), origins)
	if err == nil || !strings.Contains(err.Error(), "config.yaml:3: network.clusterDomain: mine.example differs from the cluster's value c.example") {
		t.Errorf("%v", err)
	}
	own.Network.ClusterDomain = "c.example"
	if _, err := own.WithClusterSettings(cluster.ClusterSettings(), origins); err != nil {
		t.Errorf("the same value is rejected: %v", err)
	}
	wide := cluster.ClusterSettings()
	wide["network.clusterCIDRs"] = []string{"nonsense"}
	if _, err := Default().WithClusterSettings(wide, nil); err == nil || !strings.Contains(err.Error(), "network.clusterCIDRs") {
		t.Errorf("%v", err)
	}
}

func TestMachineThatRepeatsFormerDefaultFollowsTheCluster(t *testing.T) {
	t.Parallel()
	const day = Period(24 * time.Hour)
	origins := Origins{"volumes.keepDeleted": {File: "config.yaml", Line: 3}}
	for _, c := range []struct {
		own, cluster Period
		accepted     bool
	}{
		{own: day, cluster: 7 * day, accepted: true},
		{own: day, cluster: 30 * day},
		{own: 2 * day, cluster: 7 * day},
	} {
		own, cluster := Default(), Default()
		own.Volumes.KeepDeleted = c.own
		cluster.Volumes.KeepDeleted = c.cluster
		got, err := own.WithClusterSettings(cluster.ClusterSettings(), origins)
		if (err == nil) != c.accepted {
			t.Errorf("%s in a cluster with %s: got the error %v", c.own, c.cluster, err)
		}
		if c.accepted && got.Volumes.KeepDeleted != c.cluster {
			t.Errorf("the machine keeps deleted data for %s, want %s", got.Volumes.KeepDeleted, c.cluster)
		}
	}
}

func TestSettingsOfTheClusterRequireNoneOfAnAgent(t *testing.T) {
	t.Parallel()
	server := Default()
	server.S3.Bucket, server.S3.CredentialsFile = "backups", "/etc/kelp/s3"
	server.Datastore.Kind, server.Datastore.Endpoint = DatastoreExternal, "https://192.0.2.9:2379"
	agent, err := Default().WithClusterSettings(server.ClusterSettings(), nil)
	if err == nil {
		agent, err = agent.Complete(Host{Name: "agent", IPv4: netip.MustParseAddr("192.0.2.11")})
	}
	if err == nil {
		err = agent.Validate(Origins{}.WithComputed(Default(), agent))
	}
	if err != nil {
		t.Error(err)
	}
}
