package config

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxProviderID is the length of the longest provider ID, in bytes. Those of Azure have about 300.
const maxProviderID = 1024

// ProviderID returns node.providerID, or else the kubelet argument provider-id, or "".
func (c Config) ProviderID() string { return cmp.Or(c.Node.ProviderID, c.providerIDArgument()) }

// providerIDArgument returns the last value of the kubelet argument provider-id.
func (c Config) providerIDArgument() (id string) {
	for _, argument := range c.Args.Kubelet {
		name, value, _ := strings.Cut(strings.TrimPrefix(argument, "--"), "=")
		if name == "provider-id" || name == "provider_id" { // the kubelet accepts both
			id = value
		}
	}
	return id
}

// CheckProviderID returns an error if a text cannot be a provider ID. Kubernetes prescribes no format.
func CheckProviderID(id string) error {
	switch {
	case len(id) > maxProviderID:
		return fmt.Errorf("provider ID has %d bytes; the maximum is %d", len(id), maxProviderID)
	case !utf8.ValidString(id) || strings.ContainsFunc(id, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }):
		return fmt.Errorf("provider ID %q contains a space or a control character", id)
	}
	return nil
}

func (k *checker) providerID() {
	id, argument := k.cfg.Node.ProviderID, k.cfg.providerIDArgument()
	if err := CheckProviderID(id); err != nil {
		k.addf("node.providerID", "%v", err)
	}
	if err := CheckProviderID(argument); err != nil {
		k.addf("args.kubelet", "%v", err)
	}
	if id != "" && argument != "" && id != argument {
		k.addf("node.providerID", "%q differs from the kubelet argument provider-id=%s; set only one of them", id, argument)
	}
}
