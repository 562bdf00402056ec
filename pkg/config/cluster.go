package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// defaultServerPort is the port of a server address without a port.
const defaultServerPort = "6443"

// LoadBalancerPort is the port of an agent's load balancer for the API, on loopback. k3s uses the
// same one.
const LoadBalancerPort = 6444

// ServerAddress returns the host:port of a server address such as https://host:port, https://host
// or host.
func ServerAddress(text string) (string, error) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "":
		return "", fmt.Errorf("%q is not a server address such as https://10.0.0.1:6443", text)
	case u.Scheme != "https":
		return "", fmt.Errorf("server address %s does not use https", u.Redacted())
	case u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.User != nil:
		return "", fmt.Errorf("server address %s contains more than a host and a port; use https://%s", u.Redacted(), u.Host)
	}
	port := cmp.Or(u.Port(), defaultServerPort)
	return net.JoinHostPort(u.Hostname(), port), nil
}

// ClusterSettings returns the values of the settings that all nodes share, by path and without
// secrets. They also record which settings are explicit.
func (c Config) ClusterSettings() map[string][]string {
	values := map[string][]string{}
	for _, f := range fields {
		if f.Scope != "cluster" || f.Secret {
			continue
		}
		if f.isExplicit(c) || !f.isStoredOnlyIfExplicit() {
			values[f.Path] = f.plain(c)
		}
		if f.isExplicit(c) {
			listExplicit(values, f.Path, true)
		}
	}
	return values
}

// WithClusterSettings returns the configuration with the cluster's settings, not completed. A
// different value that was set on this machine is an error. Settings that this version does not
// know are ignored.
func (c Config) WithClusterSettings(values map[string][]string, origins Origins) (Config, error) {
	if len(values) == 0 {
		return c, nil
	}
	var problems []error
	for _, f := range fields {
		_, found := values[f.Path]
		hasValue := found || f.isStoredOnlyIfExplicit()
		if f.Scope != "cluster" || f.Secret || !hasValue {
			continue
		}
		texts, explicit := f.inCluster(values, c)
		v, err := f.clusterValue(texts)
		if err != nil {
			problems = append(problems, fmt.Errorf("cluster setting %s: %w", f.Path, err))
			continue
		}
		if origin, set := origins[f.Path]; set && !origin.Computed && f.contradicts(f.plain(c), texts, explicit) {
			problems = append(problems, fmt.Errorf("%s: %s differs from the cluster's value %s; remove the setting",
				origins.location(f.Path), strings.Join(f.plain(c), ","), strings.Join(texts, ",")))
			continue
		}
		isSetHere := f.isExplicit(c) && slices.Equal(f.plain(c), texts)
		f.value(&c).Set(v)
		f.setExplicit(&c, explicit || isSetHere)
	}
	return c, errors.Join(problems...)
}

// contradicts reports whether the value of a machine is an error in a cluster with another value. A machine
// may repeat a former default: the upgrade that changes the default must not make its configuration invalid.
func (f Field) contradicts(own, cluster []string, explicit bool) bool {
	if slices.Equal(own, cluster) {
		return false
	}
	former, hasChanged := formerDefaults[f.Path]
	repeatsFormerDefault := hasChanged && slices.Equal(own, former)
	clusterUsesDefault := !explicit && slices.Equal(cluster, f.plain(Default()))
	return !repeatsFormerDefault || !clusterUsesDefault
}

func (f Field) clusterValue(texts []string) (reflect.Value, error) {
	if !f.List && len(texts) == 0 {
		return reflect.Zero(reflect.TypeFor[Config]().FieldByIndex(f.position).Type), nil
	}
	return f.parseAll(texts)
}
