package claims

// sites has the scenarios about the gateway, certificates of sites, and Services.
var sites = []Claim{
	{
		Name: "TestGateway",
		Packages: []string{
			"pkg/gateway/ingress", "pkg/gateway/gatewayapi", "pkg/gateway/traefik", "pkg/gateway/traefik/values",
			"pkg/gateway/documents", "pkg/gateway/routing", "pkg/gateway/proxy", "pkg/gateway/proxy/backend",
			"pkg/gateway/proxy/certificate", "pkg/gateway/proxy/internal/cow", "pkg/gateway/proxy/rule",
			"pkg/gateway/proxy/source", "pkg/gateway/proxy/table", "pkg/internal/multimap",
			"pkg/internal/placeholder", "cmd/kelp-gateway",
		},
		Files: []string{"manifests/gateway.yaml", "manifests/gateway-namespace.yaml", "manifests/gateway-api.jsonl"},
	},
	{
		Name: "TestIngressCheckJudgesRepository",
		Packages: []string{
			"pkg/gateway/check", "pkg/gateway/check/gitops", "pkg/gateway/ingress", "pkg/gateway/ingress/snippet",
		},
	},
	{
		Name:     "TestAutomaticHTTPS",
		Packages: []string{"pkg/gateway/certificates", "pkg/gateway/proxy/certificate"},
		Files:    []string{"scripts/modules/pebble"},
	},
	{
		Name: "TestHTTPSWithDNS01",
		Packages: []string{
			"pkg/gateway/certificates", "pkg/gateway/certificates/dns01", "pkg/gateway/certificates/dns01/dnstest",
		},
	},
	{
		Name:  "TestWordPressStaysOnline",
		Files: []string{"examples/wordpress.yaml", "tests/stand-ins/wordpress", "tests/internal/scenario/wordpress_api.go"},
	},
	{
		Name:    "TestReleaseIsNotUpgradedWhileSitesWouldClose",
		Files:   []string{"pkg/gateway/ingress/closing.go", "pkg/server/rehearse_sites.go"},
		Command: "make test-upgrades",
	},
	{Name: "TestLoadBalancerPortConflicts", Packages: []string{"pkg/addons/servicelb", "pkg/internal/sockets"}},
	{Name: "TestSourceRangesHoldAtNodePorts", Packages: []string{"pkg/node/proxy"}},
	{
		Name:     "TestFloatingAddresses",
		Packages: []string{"pkg/node/floating", "pkg/addons/servicelb"},
		Files:    []string{"tests/internal/scenario/floating.go"},
	},
	{
		Name:     "TestDNSAndGatewayStartFirst",
		Packages: []string{"pkg/node/shutdown"},
		Files:    []string{"manifests/coredns.yaml", "manifests/gateway.yaml"},
	},
}
