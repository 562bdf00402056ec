package doctor

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// BenchmarkDiagnose runs all checks without a cluster. Ten times the sites must take about ten times as long.
func BenchmarkDiagnose(b *testing.B) {
	for _, sites := range []int{200, 2000} {
		b.Run(fmt.Sprint(sites, " sites"), func(b *testing.B) {
			e := observe.Evidence{Now: time.Now(), Config: config.Default(), Server: true, API: observe.API{URL: "https://127.0.0.1:6443"}}
			e.Storage = []observe.Storage{{Node: "a", Inventory: volumedir.Inventory{Dir: "/storage"}}}
			gateway := runningPod(metav1.ObjectMeta{Namespace: routing.Namespace, Name: "gateway"}, "DaemonSet", "gateway")
			e.Cluster.Pods = append(e.Cluster.Pods, gateway)
			for i := range sites {
				meta := metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprint("site-", i)}
				addSiteWithPods(&e.Cluster, meta)
				addBoundClaim(&e, meta)
			}
			for b.Loop() {
				Diagnose(e)
			}
		})
	}
}

func runningPod(meta metav1.ObjectMeta, ownerKind, owner string) corev1.Pod {
	meta.UID = types.UID(meta.Name)
	meta.OwnerReferences = []metav1.OwnerReference{{Kind: ownerKind, Name: owner, Controller: new(true)}}
	return corev1.Pod{
		ObjectMeta: meta,
		Spec:       corev1.PodSpec{NodeName: "a", Containers: []corev1.Container{{Name: "web"}}},
		Status: corev1.PodStatus{
			Phase:             corev1.PodRunning,
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "web", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}},
		},
	}
}

func addSiteWithPods(c *objects.Cluster, meta metav1.ObjectMeta) {
	const replicas = 5
	backend := objects.Backend{Namespace: meta.Namespace, Service: meta.Name}
	for i := range replicas {
		labels := map[string]string{"site": meta.Name, appsv1.DefaultDeploymentUniqueLabelKey: "hash"}
		p := runningPod(metav1.ObjectMeta{Namespace: meta.Namespace, Name: fmt.Sprint(meta.Name, "-", i), Labels: labels}, "ReplicaSet", meta.Name+"-hash")
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: meta.Name}
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
		p.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}
		c.Pods = append(c.Pods, p)
		backend.Endpoints = append(backend.Endpoints, objects.Endpoint{Pod: p.Name, Port: 80, Ready: true})
	}
	c.Deployments = append(c.Deployments, appsv1.Deployment{
		ObjectMeta: meta,
		Spec:       appsv1.DeploymentSpec{Replicas: new(int32(replicas))},
		Status:     appsv1.DeploymentStatus{Replicas: replicas, UpdatedReplicas: replicas, AvailableReplicas: replicas},
	})
	port := corev1.ServicePort{Port: 80, TargetPort: intstr.FromInt32(80)}
	c.Services = append(c.Services, corev1.Service{
		ObjectMeta: meta,
		Spec:       corev1.ServiceSpec{Selector: map[string]string{"site": meta.Name}, Ports: []corev1.ServicePort{port}},
	})
	ingress := networkingv1.Ingress{ObjectMeta: meta}
	ingress.Status.LoadBalancer.Ingress = []networkingv1.IngressLoadBalancerIngress{{IP: "192.0.2.1"}}
	c.Ingresses = append(c.Ingresses, ingress)
	c.Websites = append(c.Websites, objects.Website{
		Report:   routing.Report{Kind: "Ingress", Namespace: meta.Namespace, Name: meta.Name},
		Hosts:    []objects.Host{{Name: meta.Name + ".example.com"}},
		Backends: []objects.Backend{backend},
	})
}

func addBoundClaim(e *observe.Evidence, meta metav1.ObjectMeta) {
	name := fmt.Sprintf("pvc-00000000-0000-0000-0000-%012d", len(e.Cluster.Claims))
	path := "/storage/" + name + "_" + meta.Namespace + "_" + meta.Name
	e.Cluster.Claims = append(e.Cluster.Claims, corev1.PersistentVolumeClaim{
		ObjectMeta: meta,
		Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: name},
		Status:     corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound},
	})
	e.Cluster.Volumes = append(e.Cluster.Volumes, corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{volumedir.NodeAnnotation: "a"}},
		Spec: corev1.PersistentVolumeSpec{
			ClaimRef:               &corev1.ObjectReference{Namespace: meta.Namespace, Name: meta.Name, UID: "claim"},
			PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: path}},
		},
		Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound},
	})
	e.Storage[0].Volumes = append(e.Storage[0].Volumes, volumedir.Volume{Path: path, State: volumedir.Present})
	e.Volumes.List = append(e.Volumes.List, volumelist.Status{Claim: meta.Namespace + "/" + meta.Name, Volume: name, Node: "a"})
}
