package doctor

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
)

func TestServiceForARoleWithoutPodsIsOnlyANote(t *testing.T) {
	t.Parallel()
	for metadata, level := range map[string]issue.Level{
		"ownerReferences: [{kind: Cluster, controller: true}]}, spec: {selector: {role: replica}": issue.Note,
		"}, spec: {selector: {app: db, role: replica}":                                            issue.Note,
		"}, spec: {selector: {app: wroker, tier: back}":                                           issue.Warning,
		"}, spec: {selector: {app: wroker}":                                                       issue.Warning,
	} {
		e := healthy()
		addApplication(&e, "db", 1).removeSite()
		addApplication(&e, "worker", 1).removeSite()
		e.Cluster.Services = slices.DeleteFunc(e.Cluster.Services, func(s corev1.Service) bool { return s.Name == "worker" })
		e.Cluster.Services = append(e.Cluster.Services, decoded[corev1.Service](t, "{metadata: {namespace: shop, name: db-ro, "+metadata+", ports: [{port: 5432}]}}"))
		for i := range e.Cluster.Pods {
			metav1.SetMetaDataLabel(&e.Cluster.Pods[i].ObjectMeta, "tier", "back")
		}
		found := Diagnose(e).Findings
		i := slices.IndexFunc(found, func(f issue.Issue) bool { return f.About.Name == "db-ro" })
		if i < 0 || found[i].Level != level || (judge.Of(e).Verdicts.Concerns() == "") != (level == issue.Note) {
			t.Errorf("%s: got\n%s", metadata, printed(t, Diagnose(e)))
		}
	}
}
