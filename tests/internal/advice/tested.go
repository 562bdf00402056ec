package advice

// Tested has the kinds of commands that each scenario takes from the doctor's output, and runs in the
// state that has printed them.
var Tested = map[string][]string{
	"TestAdviceOfDoctorMendsSite": {
		"echo", "kelp kubectl create", "kelp kubectl delete job", "kelp kubectl patch service", "kelp kubectl set",
	},
	"TestAdviceOfDoctorMendsServer": {
		"findmnt", "mkdir", "rm", "touch", "kelp volume restore", "kelp volume list", "kelp kubectl delete pvc", "kelp kubectl annotate pvc",
		"kelp kubectl annotate storageclass", "kelp kubectl delete pod", "kelp kubectl patch ingress", "kelp kubectl replace",
		"kelp kubectl delete upgrade", "kelp addon delete", "kelp config show", "kelp snapshot delete", "kelp snapshot list",
		"kelp snapshot restore", "systemctl stop", "kelp image import", "kelp image delete",
		"kelp kubectl delete apiservice", "kelp certificate rotate-ca", "ip address", "kelp kubectl label nodes", "kelp kubectl patch pv",
	},
	"TestAdviceOfDoctorMendsNodes": {
		"kelp token create", "nc", "ping", "kelp doctor", "kelp node lost", "kelp node evict",
	},
	"TestAdviceOfDoctorMendsNetwork": {
		"kelp kubectl delete service", "kelp kubectl rollout", "kelp kubectl delete secret", "kelp agent", "kelp kubectl delete node", "ip route",
	},
	"TestAdviceOfDoctorMendsStorage": {
		"kelp volume backup", "kelp volume cancel", "kelp snapshot verify", "kelp image list", "vmstat", "kelp check", "top", "ls", "kelp server",
	},
	"TestAdviceOfDoctorGoesBack":  {"kelp kubectl rollout", "kelp volume restore", "kelp snapshot show"},
	"TestAdviceOfDoctorMendsEtcd": {"mv", "kelp etcd members", "systemctl set-environment", "systemctl unset-environment"},
	"TestDoctorReportsNodePressure": {
		"df", "ps", "kelp crictl rmi", "kelp kubectl top", "kelp snapshot save", "kelp status", "kelp kubectl delete validatingwebhookconfiguration",
	},
	"TestDisksFillAndHang":                          {"kelp volume purge"},
	"TestLogsOutliveTheirPods":                      {"kelp pod-logs"},
	"TestBackupSetup":                               {"kelp snapshot setup"},
	"TestNodeLost":                                  {"kelp volume undelete"},
	"TestDoctorReportsRefusals":                     {"kelp kubectl auth"},
	"TestDoctorReportsWhyDNSFails":                  {"kelp kubectl scale"},
	"TestDoctorReportsMissingControllerManagerRole": {"systemctl restart"},
	"TestDoctorReportsWhyPodsDoNotRun": {
		"kelp kubectl describe", "kelp kubectl get", "kelp kubectl logs", "kelp kubectl taint", "kelp kubectl uncordon",
	},
	"TestDoctorWithoutKelp": {"journalctl", "kelp certificate rotate", "systemctl start", "systemctl enable", "timedatectl"},
}

// Untested has the other kinds, by the reason why no scenario takes them from the doctor's output.
var Untested = map[string][]string{
	"test hosts have no kernel log of their own":   {"dmesg"},
	"needs an application that fails after a move": {"kelp volume move"},
	"needs a containerd that hangs, but not kelp":  {"kelp crictl info"},
}
