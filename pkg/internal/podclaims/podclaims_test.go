package podclaims

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestOnlyWritableMountsOfClaimsAreListed(t *testing.T) {
	t.Parallel()
	var spec corev1.PodSpec
	err := yaml.UnmarshalStrict([]byte(`
volumes:
- {name: data, persistentVolumeClaim: {claimName: db}}
- {name: media, persistentVolumeClaim: {claimName: media, readOnly: true}}
- {name: raw, persistentVolumeClaim: {claimName: disk}}
- {name: unused, persistentVolumeClaim: {claimName: unused}}
- {name: scratch, ephemeral: {}}
- {name: tmp, emptyDir: {}}
initContainers:
- {name: migrate, volumeMounts: [{name: data, mountPath: /db, subPath: db}]}
containers:
- name: app
  volumeMounts:
  - {name: data, mountPath: /data, readOnly: true}
  - {name: media, mountPath: /media}
  - {name: scratch, mountPath: /scratch}
  - {name: tmp, mountPath: /tmp}
  volumeDevices: [{name: raw, devicePath: /dev/raw}]
`), &spec)
	if err != nil {
		t.Fatal(err)
	}
	want := []Mount{{"db", "migrate", "/db"}, {"", "app", "/scratch"}, {"disk", "app", "/dev/raw"}}
	if got := Writable(&spec); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
