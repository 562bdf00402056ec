// Package manifests contains the manifests of the packaged components. Each file is named after the
// component, as in --disable. Package addons/manifests replaces the variables ${NAME}.
//
// To remove a component, keep its file with only a comment: kelp then deletes the objects. It does
// not delete the objects of files that do not exist here, because they can be from another version.
package manifests

import "embed"

// FS contains the manifests.
//
//go:embed *.yaml
var FS embed.FS

// GatewayAPI contains the CustomResourceDefinitions of the Gateway API, one in each line. Package
// gateway/gatewayapi installs them. They are generated.
//
//go:embed gateway-api.jsonl
var GatewayAPI []byte
