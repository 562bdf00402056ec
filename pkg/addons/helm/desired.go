package helm

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/apis"
)

// reader reads the data of Secrets and ConfigMaps in the namespace of a HelmChart. Without the
// object, it returns a NotFound error.
type reader interface {
	secret(name string) (map[string][]byte, error)
	configMap(name string) (map[string]string, error)
}

// checkSpec returns why kelp cannot install a chart as its HelmChart demands.
func checkSpec(s apis.HelmChartSpec) error {
	switch {
	case s.Chart == "" && s.ChartContent == "":
		return errors.New("set chart or chartContent")
	case !slices.Contains([]string{"", "v3", "v4"}, s.HelmVersion):
		return fmt.Errorf("helmVersion %s is not supported; remove it", s.HelmVersion)
	case !slices.Contains([]string{"", "secret", "secrets"}, s.Driver):
		return fmt.Errorf("driver %s is not supported: kelp stores releases in Secrets", s.Driver)
	}
	if _, err := timeoutOf(s); err != nil {
		return fmt.Errorf("timeout: %w", err)
	}
	return nil
}

func timeoutOf(s apis.HelmChartSpec) (time.Duration, error) {
	if s.Timeout == "" {
		return release.DefaultTimeout, nil
	}
	return time.ParseDuration(s.Timeout)
}

// desired returns the request that installs or upgrades the release of a HelmChart, without the
// archives of servers. The HelmChartConfig may be empty.
func desired(c apis.HelmChart, config apis.HelmChartConfig, from reader) (release.Request, error) {
	s := c.Spec
	if err := checkSpec(s); err != nil {
		return release.Request{}, err
	}
	source, err := sourceOf(s, from)
	if err != nil {
		return release.Request{}, err
	}
	timeout, _ := timeoutOf(s) // was checked
	r := release.Request{
		Name: c.Name, Namespace: c.ReleaseNamespace(), Timeout: timeout, Chart: source, Set: s.Set,
		CreateNamespace: s.CreateNamespace, TakeOwnership: s.TakeOwnership,
	}
	var counted []release.Values // changes of the others do not upgrade the release
	for _, o := range []struct {
		kind string
		apis.Overrides
	}{{"", s.Overrides}, {"HelmChartConfig: ", config.Spec}} {
		values, ignored, err := valuesOf(o.Overrides, o.kind, from)
		if err != nil {
			return release.Request{}, err
		}
		r.Values = append(r.Values, values...)
		counted = append(counted, slices.DeleteFunc(slices.Clone(values), func(v release.Values) bool { return ignored[v.Origin] })...)
		if o.ServerSide != nil {
			r.ServerSide = fmt.Sprint(o.ServerSide)
		}
		if o.ForceConflicts != nil {
			r.KeepConflicts = !*o.ForceConflicts
		}
	}
	r.Reinstall = policy(c, config) == reinstall
	r.Inputs, err = hash(s.Chart, s.Version, s.Repo, source.Archive, r.Namespace, counted, s.Set)
	return r, err
}

// The values of failurePolicy. Without one, kelp repeats a failed upgrade, like the policy retry.
const (
	reinstall = "reinstall"
	abort     = "abort"
)

// policy returns what to do after a failed upgrade.
func policy(c apis.HelmChart, config apis.HelmChartConfig) string {
	if config.Spec.FailurePolicy != "" {
		return config.Spec.FailurePolicy
	}
	return c.Spec.FailurePolicy
}

// valuesOf returns the values in ascending priority, and the origins of those from Secrets whose
// updates are ignored.
func valuesOf(o apis.Overrides, kind string, from reader) (list []release.Values, ignored map[string]bool, err error) {
	if o.ValuesContent != "" {
		list = append(list, release.Values{Origin: kind + "valuesContent", Text: o.ValuesContent})
	}
	if len(o.Values) > 0 {
		text, err := json.Marshal(o.Values) // is valid YAML
		if err != nil {
			return nil, nil, fmt.Errorf("%svalues: %w", kind, err)
		}
		list = append(list, release.Values{Origin: kind + "values", Text: string(text)})
	}
	ignored = map[string]bool{}
	for _, s := range o.ValuesSecrets {
		data, err := from.secret(s.Name)
		if err != nil && !(s.IgnoreUpdates && isNotFound(err)) {
			return nil, nil, fmt.Errorf("%svaluesSecrets: %w", kind, err)
		}
		for _, key := range s.Keys {
			text, found := data[key]
			origin := fmt.Sprintf("%skey %s of Secret %s", kind, key, s.Name)
			switch {
			case found:
				list = append(list, release.Values{Origin: origin, Text: string(text)})
				ignored[origin] = s.IgnoreUpdates
			case !s.IgnoreUpdates:
				return nil, nil, fmt.Errorf("%svaluesSecrets: Secret %s has no key %s", kind, s.Name, key)
			}
		}
	}
	return list, ignored, nil
}

// sourceOf returns where the chart is, and how to download it.
func sourceOf(s apis.HelmChartSpec, from reader) (release.Source, error) {
	source := release.Source{
		Chart: s.Chart, Version: s.Version, Repo: s.Repo, CA: s.RepoCA,
		SkipTLSVerify: s.InsecureSkipTLSVerify, PlainHTTP: s.PlainHTTP, PassCredentials: s.AuthPassCredentials,
	}
	if s.ChartContent != "" {
		archive, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(s.ChartContent), ""))
		if err != nil {
			return source, fmt.Errorf("chartContent is not in base64: %w", err)
		}
		source.Archive = archive
		return source, nil
	}
	if r := s.RepoCAConfigMap; r != nil {
		data, err := from.configMap(r.Name)
		if err != nil {
			return source, fmt.Errorf("repoCAConfigMap: %w", err)
		}
		for _, key := range slices.Sorted(maps.Keys(data)) {
			source.CA += "\n" + data[key]
		}
	}
	if r := s.AuthSecret; r != nil {
		data, err := from.secret(r.Name)
		if err != nil {
			return source, fmt.Errorf("authSecret: %w", err)
		}
		source.User, source.Password = string(data["username"]), string(data["password"])
		source.ClientCert, source.ClientKey = data["tls.crt"], data["tls.key"]
	}
	if r := s.DockerRegistrySecret; r != nil {
		data, err := from.secret(r.Name)
		if err != nil {
			return source, fmt.Errorf("dockerRegistrySecret: %w", err)
		}
		if source.DockerConfig = data[".dockerconfigjson"]; source.DockerConfig == nil {
			return source, fmt.Errorf("dockerRegistrySecret: Secret %s has no key .dockerconfigjson", r.Name)
		}
	}
	return source, nil
}

// hash returns a short hash of values, for a label.
func hash(inputs ...any) (string, error) {
	text, err := json.Marshal(inputs)
	if err != nil {
		return "", fmt.Errorf("encode values: %w", err)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:20]), nil
}

// onServers are the URLs with which k3s refers to its own charts.
const onServers = "https://%{KUBERNETES_API}%/static/charts/"

// archive returns how to find the archive of a chart on servers, and whether it can only be there.
func archive(s release.Source) (name, version string, only bool) {
	switch file, own := strings.CutPrefix(s.Chart, onServers); {
	case own:
		return file, "", true
	case strings.Contains(s.Chart, "://"):
		name, version = path.Base(s.Chart), s.Version
		if chart, tag, tagged := strings.Cut(name, ":"); tagged {
			name, version = chart, tag
		}
		return name, version, false
	}
	return s.Chart, s.Version, s.Repo == ""
}
