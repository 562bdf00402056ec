package storage

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

const installISCSI = "install the package open-iscsi or iscsi-initiator-utils, then: systemctl enable --now iscsid"

// CheckLonghorn reports what Longhorn needs and does not have. Its chart installs without an error.
func CheckLonghorn(e observe.Evidence) []issue.Issue {
	list := checkISCSI(e)
	for _, d := range e.Cluster.Deployments {
		if d.Name == "longhorn-driver-deployer" && !slices.ContainsFunc(d.Spec.Template.Spec.Containers, hasKubeletDir) {
			list = append(list, issue.NewProblem(issue.SubjectVolumes, "Longhorn cannot deploy its CSI driver",
				"it looks for a process named kubelet or k3s to find the directory of the kubelet, and kelp has none",
				"set the value csi.kubeletRootDir=/var/lib/kubelet of its chart",
				"or without Helm: "+suggest.Kubectl(&d, "set", "env", "deployment/"+d.Name, "KUBELET_ROOT_DIR=/var/lib/kubelet")))
		}
	}
	return list
}

func hasKubeletDir(c corev1.Container) bool {
	for _, v := range c.Env {
		if v.Name == "KUBELET_ROOT_DIR" {
			return v.Value != "" || v.ValueFrom != nil
		}
	}
	return strings.Contains(strings.Join(slices.Concat(c.Command, c.Args), " "), "--kubelet-root-dir")
}

// checkISCSI reports that this machine lacks iSCSI, and the first other node that may lack it.
func checkISCSI(e observe.Evidence) []issue.Issue {
	const cause = "longhorn-manager exits on a node without iscsiadm"
	var here, elsewhere []issue.Issue
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		node := p.Spec.NodeName
		hasExited := slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.RestartCount > 1 })
		switch {
		case p.Labels["app"] != "longhorn-manager", podutil.IsPodReady(p):
		case node == e.Config.Node.Name && e.LacksISCSI:
			here = []issue.Issue{issue.NewProblem(issue.SubjectVolumes, "Longhorn needs iSCSI, which node "+node+" lacks", cause, suggest.On(node, installISCSI))}
		case node != e.Config.Node.Name && hasExited && elsewhere == nil:
			elsewhere = []issue.Issue{issue.NewWarning(issue.SubjectVolumes, "Longhorn needs iSCSI, which node "+node+" may lack", cause, suggest.On(node, "kelp doctor"))}
		}
	}
	return append(here, elsewhere...)
}
