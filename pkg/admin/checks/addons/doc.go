// Package addons judges manifests, Helm charts, the annotations for kelp, and the objects that wait
// for an absent add-on.
package addons
