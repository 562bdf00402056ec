package podlink

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/containernetworking/cni/pkg/invoke"
	"github.com/containernetworking/cni/pkg/types"
	"github.com/containernetworking/cni/pkg/version"
)

// optional is a plugin that runs after kelp-ptp, but only for pods that use one of its capabilities.
// The runtime would start a plugin of the network's own list for each pod.
type optional struct {
	Type         string          `json:"type"`
	Capabilities map[string]bool `json:"capabilities"`
	text         json.RawMessage
}

// inherited is what a runtime adds to the configuration of a plugin.
type inherited struct {
	Name          string                     `json:"name"`
	CNIVersion    string                     `json:"cniVersion"`
	RuntimeConfig map[string]json.RawMessage `json:"runtimeConfig"`
	PrevResult    types.Result               `json:"prevResult,omitempty"`
}

// needed returns the optional plugins that the pod uses.
func (c config) needed() ([]optional, error) {
	var list []optional
	for _, text := range c.Optional {
		p := optional{text: text}
		if err := json.Unmarshal(text, &p); err != nil {
			return nil, fmt.Errorf("decode optional plugin: %w", err)
		}
		for capability, value := range c.RuntimeConfig {
			if p.Capabilities[capability] && !slices.Contains([]string{"null", "[]", "{}"}, string(value)) {
				list = append(list, p)
				break
			}
		}
	}
	return list, nil
}

// input returns the configuration of an optional plugin for this pod.
func (c config) input(p optional, previous types.Result) ([]byte, error) {
	added, err := json.Marshal(inherited{Name: c.Name, CNIVersion: c.CNIVersion, RuntimeConfig: c.RuntimeConfig, PrevResult: previous})
	if err != nil {
		return nil, err
	}
	var merged map[string]json.RawMessage
	for _, part := range [][]byte{p.text, added} {
		if err := json.Unmarshal(part, &merged); err != nil {
			return nil, err
		}
	}
	return json.Marshal(merged)
}

// addOptional passes the result through the plugins that the pod uses. After a failure, the runtime
// deletes the network.
func (c config) addOptional(ctx context.Context, result types.Result) (types.Result, error) {
	plugins, err := c.needed()
	if err != nil {
		return nil, err
	}
	for _, p := range plugins {
		previous, err := result.GetAsVersion(c.CNIVersion)
		if err != nil {
			return nil, err
		}
		input, err := c.input(p, previous)
		if err == nil {
			result, err = invoke.DelegateAdd(ctx, p.Type, input, nil)
		}
		if err != nil {
			return nil, fmt.Errorf("run plugin %s: %w", p.Type, err)
		}
	}
	return result, nil
}

// runOptional runs DEL or CHECK of the plugins that the pod uses, the last one first.
func (c config) runOptional(ctx context.Context, command func(context.Context, string, []byte, invoke.Exec) error) error {
	plugins, err := c.needed()
	if err != nil || len(plugins) == 0 {
		return err
	}
	if err := version.ParsePrevResult(&c.PluginConf); err != nil {
		return err
	}
	for _, p := range slices.Backward(plugins) {
		input, err := c.input(p, c.PrevResult)
		if err == nil {
			err = command(ctx, p.Type, input, nil)
		}
		if err != nil {
			return fmt.Errorf("run plugin %s: %w", p.Type, err)
		}
	}
	return nil
}
