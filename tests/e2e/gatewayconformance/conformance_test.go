//go:build conformance

package gatewayconformance

import (
	"os"
	"testing"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/conformance"
	confv1 "sigs.k8s.io/gateway-api/conformance/apis/v1"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

// Addresses for Gateways. The last one of the pool is for Gateways that request it: kelp assigns them
// in ascending order.
const (
	pool            = "10.89.0.0/24"
	usableAddress   = "10.89.0.250"
	unusableAddress = "203.0.113.250"
)

const website = "https://github.com/kelp-project/kelp"

// TestConformance runs the official suite with all features in the status of the GatewayClass.
func TestConformance(t *testing.T) {
	opts := conformance.DefaultOptions(t)
	opts.GatewayClassName = "kelp"
	opts.ConformanceProfiles = []suite.ConformanceProfileName{suite.GatewayHTTPConformanceProfileName, suite.GatewayGRPCConformanceProfileName, suite.GatewayTLSConformanceProfileName}
	opts.UsableNetworkAddresses, opts.UnusableNetworkAddresses = address(usableAddress), address(unusableAddress)
	opts.ReportOutputPath = os.Getenv(reportVariable)
	opts.Implementation = confv1.Implementation{
		Organization: "kelp-project", Project: "kelp", URL: website, Version: os.Getenv(versionVariable), Contact: []string{website + "/issues"},
	}
	conformance.RunConformanceWithOptions(t, opts)
}

func address(ip string) []gatewayv1.GatewaySpecAddress {
	kind := gatewayv1.IPAddressType
	return []gatewayv1.GatewaySpecAddress{{Type: &kind, Value: ip}}
}
