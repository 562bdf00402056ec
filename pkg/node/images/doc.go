// Package images imports container images into containerd without a registry: the images of the
// packaged components, which are embedded in the binary, and the archives that users copy to
// <data-dir>/images.
//
// The embedded images are imported first, and the kubelet never removes them. Archives are
// identified by their digest, so the same content is imported once. An invalid archive does not
// block others. Images that someone removes from containerd are imported again.
package images
