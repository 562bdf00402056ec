// Package images imports container images into containerd without a registry: the images of the
// packaged components, which are embedded in the binary, and the archives that users copy to
// <data-dir>/images.
//
// The embedded images are imported first, and the kubelet never removes them. Archives are
// identified by their digest, so the same content is imported once. An invalid archive does not
// block others. Images that someone removes from containerd are imported again.
//
// During an import, a container whose image is missing waits for a limited time, unless the runtime is
// the host's. With imagePullPolicy: Always, the node asks the registry first.
package images
