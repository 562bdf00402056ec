package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelet "k8s.io/kubelet/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// maxEntries limits the search for written files in one directory tree.
const maxEntries = 20_000

// scratchNames are the names of directories whose files nobody expects to last.
var scratchNames = []string{"tmp", "temp", "run", "cache", ".cache", "log", "logs"}

// runtimeMount is a mount of a container, as the OCI runtime gets it.
type runtimeMount struct{ Source, Destination string }

// imageVolumes are the VOLUMEs of the image of a running container, with what is mounted there.
type imageVolumes struct {
	pod     types.UID
	created time.Time
	paths   []string
	mounts  []runtimeMount
}

// listImageVolumes asks the runtime about all containers that run.
func listImageVolumes(ctx context.Context, socket string) (list []imageVolumes, err error) {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	runtime := cri.NewRuntimeServiceClient(conn)
	running := &cri.ContainerFilter{State: &cri.ContainerStateValue{State: cri.ContainerState_CONTAINER_RUNNING}}
	found, err := runtime.ListContainers(ctx, &cri.ListContainersRequest{Filter: running})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	ofImage := map[string][]string{}
	for _, c := range found.Containers {
		paths, known := ofImage[c.ImageRef]
		if !known {
			paths, err = volumesOfImage(ctx, cri.NewImageServiceClient(conn), cmp.Or(c.ImageId, c.ImageRef))
			if err != nil {
				return nil, err
			}
			ofImage[c.ImageRef] = paths
		}
		if len(paths) == 0 {
			continue
		}
		status, err := runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: c.Id, Verbose: true})
		if err != nil {
			return nil, fmt.Errorf("inspect container: %w", err)
		}
		var info struct {
			RuntimeSpec struct{ Mounts []runtimeMount }
		}
		_ = json.Unmarshal([]byte(status.Info["info"]), &info) // runtimes need not give these details
		pod := types.UID(c.Labels[kubelet.KubernetesPodUIDLabel])
		list = append(list, imageVolumes{pod, time.Unix(0, c.CreatedAt), paths, info.RuntimeSpec.Mounts})
	}
	return list, nil
}

func volumesOfImage(ctx context.Context, images cri.ImageServiceClient, image string) ([]string, error) {
	status, err := images.ImageStatus(ctx, &cri.ImageStatusRequest{Image: &cri.ImageSpec{Image: image}, Verbose: true})
	if err != nil {
		return nil, fmt.Errorf("inspect image: %w", err)
	}
	var info struct {
		ImageSpec struct {
			Config struct{ Volumes map[string]struct{} }
		}
	}
	_ = json.Unmarshal([]byte(status.Info["info"]), &info) // an image that was removed has no details
	return slices.Sorted(maps.Keys(info.ImageSpec.Config.Volumes)), nil
}

// unkept returns a VOLUME in which the container has written data that will not last, and why. Both are
// empty if there is none. It omits the VOLUMEs that hide a claim, which have a problem of their own.
func (v imageVolumes) unkept(p *corev1.Pod) (path, why string) {
	for _, declared := range v.paths {
		path = filepath.Join("/", declared)
		i := slices.IndexFunc(v.mounts, func(m runtimeMount) bool { return filepath.Join("/", m.Destination) == path })
		isScratch := slices.ContainsFunc(strings.Split(path, "/"), func(name string) bool { return slices.Contains(scratchNames, name) })
		if i < 0 || isScratch {
			continue
		}
		source := v.mounts[i].Source
		since := v.created
		switch {
		case hasClaimBelow(p, path): // its owner has chosen which part to keep
			continue
		case volumeAt(p, source).EmptyDir != nil:
			why = "is an emptyDir and will be lost when its pod is replaced"
			since = v.firstCreated(p)
		case volumedir.IsImageVolume(source) && !v.hidesLocalVolume(path):
			why = "is not on a volume and will be lost at its next restart"
		default:
			continue
		}
		if writtenSince(source, since) {
			return path, why
		}
	}
	return "", ""
}

// firstCreated returns when the container came to its pod, before any restart. Init containers write
// their files again in each new pod, so these do not count.
func (v imageVolumes) firstCreated(p *corev1.Pod) time.Time {
	for _, c := range p.Status.Conditions {
		initialized := c.LastTransitionTime.Add(time.Second) // the API rounds it down
		if c.Type == corev1.PodInitialized && c.Status == corev1.ConditionTrue && initialized.Before(v.created) {
			return initialized
		}
	}
	return v.created
}

func hasClaimBelow(p *corev1.Pod, path string) bool {
	return slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool {
			return strings.HasPrefix(filepath.Clean(m.MountPath), path+"/") && volumeNamed(p, m.Name).PersistentVolumeClaim != nil
		})
	})
}

func (v imageVolumes) hidesLocalVolume(path string) bool {
	return slices.ContainsFunc(v.mounts, func(m runtimeMount) bool {
		return strings.HasPrefix(path, filepath.Clean(m.Destination)+"/") && strings.Contains(m.Source, "/kubernetes.io~local-volume/")
	})
}

// podDirectory matches where the kubelet keeps an emptyDir, or a subPath of any volume.
var podDirectory = regexp.MustCompile(`/pods/[^/]+/(?:volumes/kubernetes.io~empty-dir|volume-subpaths)/([^/]+)`)

// volumeAt returns the volume of a pod that has such a directory, or the zero value.
func volumeAt(p *corev1.Pod, source string) corev1.Volume {
	if parts := podDirectory.FindStringSubmatch(source); parts != nil {
		return volumeNamed(p, parts[1])
	}
	return corev1.Volume{}
}

func volumeNamed(p *corev1.Pod, name string) corev1.Volume {
	for _, v := range p.Spec.Volumes {
		if v.Name == name {
			return v
		}
	}
	return corev1.Volume{}
}

// writtenSince reports whether a directory has a file with content that has changed after a time. The
// files that the runtime copies from the image keep their times.
func writtenSince(dir string, since time.Time) (written bool) {
	entries := 0
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error { // files come and go meanwhile
		entries++
		if written || entries > maxEntries {
			return fs.SkipAll
		}
		if err == nil && entry.Type().IsRegular() {
			info, err := entry.Info()
			written = err == nil && info.Size() > 0 && info.ModTime().After(since)
		}
		return nil
	})
	return written
}
