// Package addons judges manifests, Helm charts and the annotations for kelp.
package addons
