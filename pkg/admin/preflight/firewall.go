package preflight

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/firewall"
)

const firewallCheck = "firewall"

// inspectFirewall reports the rules of any program that would drop packets of pods or of visitors.
func inspectFirewall(cfg config.Config, read firewall.Reading) []Finding {
	if cfg.Components.DisableAgent {
		return nil
	}
	rules, err := read()
	blocking := func(packets []firewall.Packet) []firewall.Block {
		return slices.DeleteFunc(firewall.Certain(rules.Blocks(packets...)), firewall.Block.OpenedByKelp)
	}
	var blocks []firewall.Block
	whose := "visitors of sites"
	for _, h := range firewall.Hosts(cfg) {
		found := blocking(h.Internal())
		if len(found) > 0 {
			whose = "pods"
		} else if !cfg.Disabled(names.Gateway) {
			found = blocking(h.Visit("tcp", 443, 443))
		}
		blocks = append(blocks, rules.Complete(h, found)...)
	}
	switch {
	case len(blocks) > 0:
		return []Finding{warning(firewallCheck, "the firewall drops packets of "+whose+" with "+blocks[0].String(), firewall.Command(blocks))}
	case err != nil:
		const advice = "if pods or nodes cannot reach each other, inspect the rules yourself as root: nft list ruleset; iptables-save"
		return []Finding{warning(firewallCheck, "cannot read all rules of the firewall: "+err.Error(), advice)}
	}
	return []Finding{good(firewallCheck, "found no rule that drops packets of pods")}
}
