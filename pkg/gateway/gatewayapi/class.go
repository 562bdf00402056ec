package gatewayapi

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/version"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/features"
)

// minVersion is the oldest supported version of the CustomResourceDefinitions. Older ones lack kinds
// and versions.
var minVersion = version.MustParseGeneric("1.5.0")

// supported are the features of the Gateway API that kelp has, for the status of GatewayClasses. The
// conformance suite tests them.
var supported = []features.FeatureName{
	features.SupportGateway,
	features.SupportGatewayAddressEmpty,
	features.SupportGatewayBackendClientCertificate,
	features.SupportGatewayFrontendClientCertificateValidation,
	features.SupportGatewayFrontendClientCertificateValidationInsecureFallback,
	features.SupportGatewayHTTPListenerIsolation,
	features.SupportGatewayHTTPSListenerDetectMisdirectedRequests,
	features.SupportGatewayPort8080,
	features.SupportGatewayStaticAddresses,
	features.SupportListenerSet,
	features.SupportReferenceGrant,
	features.SupportBackendTLSPolicy,
	features.SupportBackendTLSPolicySANValidation,
	features.SupportGRPCRoute,
	features.SupportGRPCRouteNamedRouteRule,
	features.SupportHTTPRoute,
	features.SupportHTTPRoute303RedirectStatusCode,
	features.SupportHTTPRoute307RedirectStatusCode,
	features.SupportHTTPRoute308RedirectStatusCode,
	features.SupportHTTPRouteBackendProtocolH2C,
	features.SupportHTTPRouteBackendProtocolWebSocket,
	features.SupportHTTPRouteBackendRequestHeaderModification,
	features.SupportHTTPRouteBackendTimeout,
	features.SupportHTTPRouteCORS,
	features.SupportHTTPRouteDestinationPortMatching,
	features.SupportHTTPRouteHostRewrite,
	features.SupportHTTPRouteMethodMatching,
	features.SupportHTTPRouteNamedRouteRule,
	features.SupportHTTPRouteParentRefPort,
	features.SupportHTTPRoutePathRedirect,
	features.SupportHTTPRoutePathRewrite,
	features.SupportHTTPRoutePortRedirect,
	features.SupportHTTPRouteQueryParamMatching,
	features.SupportHTTPRouteRequestMirror,
	features.SupportHTTPRouteRequestMultipleMirrors,
	features.SupportHTTPRouteRequestPercentageMirror,
	features.SupportHTTPRouteRequestTimeout,
	features.SupportHTTPRouteResponseHeaderModification,
	features.SupportHTTPRouteSchemeRedirect,
	features.SupportTLSRoute,
	features.SupportTLSRouteModeMixed,
	features.SupportTLSRouteModeTerminate,
}

// acceptClasses returns the names of the accepted GatewayClasses and reports their statuses.
func (c *compiler) acceptClasses() map[string]bool {
	accepted := map[string]bool{}
	for _, class := range byAge(c.state.Classes) {
		if class.Spec.ControllerName != ControllerName {
			continue
		}
		var parameters, installed problem
		if ref := class.Spec.ParametersRef; ref != nil {
			parameters = because(gatewayv1.GatewayClassReasonInvalidParameters, "%s %s is not supported: kelp has no parameters for GatewayClasses", ref.Kind, ref.Name)
		}
		if v, err := version.ParseGeneric(c.state.Version); err != nil || !v.AtLeast(minVersion) {
			installed = because(gatewayv1.GatewayClassReasonUnsupportedVersion, "the CustomResourceDefinitions have version %q; install v%s or later", c.state.Version, minVersion)
		}
		accepted[class.Name] = parameters.none()
		now := class.DeepCopy()
		now.Status.Conditions = conditions(class.Status.Conditions, class.Generation,
			condition(gatewayv1.GatewayClassConditionStatusAccepted, gatewayv1.GatewayClassReasonAccepted, parameters),
			condition(gatewayv1.GatewayClassConditionStatusSupportedVersion, gatewayv1.GatewayClassReasonSupportedVersion, installed))
		now.Status.SupportedFeatures = featureList()
		if !equality.Semantic.DeepEqual(now.Status, class.Status) {
			c.changed(now)
		}
	}
	return accepted
}

// featureList returns the supported features in alphabetical order, which the API requires.
func featureList() []gatewayv1.SupportedFeature {
	var list []gatewayv1.SupportedFeature
	for _, name := range slices.Sorted(slices.Values(supported)) {
		list = append(list, gatewayv1.SupportedFeature{Name: gatewayv1.FeatureName(name)})
	}
	return list
}
