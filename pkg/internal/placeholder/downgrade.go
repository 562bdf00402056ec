package placeholder

import (
	"slices"

	"golang.org/x/mod/semver"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/version"
)

// bundleVersion is the annotation with the release of the Gateway API that a definition is from.
const bundleVersion = "gateway.networking.k8s.io/bundle-version"

type definition = apiextensionsv1.CustomResourceDefinition

// YieldsTo reports whether the creation of a definition replaces the installed one.
func YieldsTo(installed, next definition) bool {
	return Is(&installed) && !IsDowngrade(installed, next)
}

// IsDowngrade reports whether a definition is from an older release of the Gateway API than the
// installed one, or the installed one serves a newer version than all of its own.
func IsDowngrade(installed, next definition) bool {
	if a, b := installed.Annotations[bundleVersion], next.Annotations[bundleVersion]; semver.IsValid(a) && semver.IsValid(b) {
		return semver.Compare(a, b) > 0
	}
	return slices.ContainsFunc(installed.Spec.Versions, func(have apiextensionsv1.CustomResourceDefinitionVersion) bool {
		return have.Served && !slices.ContainsFunc(next.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool {
			return version.CompareKubeAwareVersionStrings(v.Name, have.Name) >= 0
		})
	})
}
