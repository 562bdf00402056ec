package advice

// Tested has the kinds of commands that each scenario takes from the doctor's output, and runs in the
// state that has printed them.
var Tested = map[string][]string{
	"TestAdviceOfDoctorMendsSite": {
		"echo", "kelp kubectl create", "kelp kubectl delete job", "kelp kubectl patch service", "kelp kubectl set",
	},
	"TestAdviceOfDoctorMendsServer": {
		"findmnt", "mkdir", "rm", "touch", "kelp volume restore", "kelp kubectl delete pvc", "kelp kubectl annotate pvc",
		"kelp kubectl annotate storageclass", "kelp kubectl delete pod", "kelp kubectl patch ingress", "kelp kubectl replace",
		"kelp kubectl delete upgrade", "kelp addon delete", "kelp config show", "kelp snapshot delete", "kelp snapshot list",
		"kelp snapshot restore", "systemctl stop", "kelp image import", "kelp image delete",
		"kelp kubectl delete apiservice", "kelp certificate rotate-ca", "ip address",
	},
	"TestAdviceOfDoctorMendsNodes": {
		"kelp token create", "nc", "ping", "kelp doctor", "kelp node lost", "kelp node evict",
	},
	"TestAdviceOfDoctorMendsEtcd": {"mv", "kelp etcd members", "systemctl set-environment", "systemctl unset-environment"},
	"TestDoctorReportsNodePressure": {
		"df", "ps", "kelp crictl rmi", "kelp kubectl top", "kelp snapshot save", "kelp status", "kelp kubectl delete validatingwebhookconfiguration",
	},
	"TestDoctorReportsWhyDNSFails": {"kelp kubectl scale", "systemctl restart"},
	"TestDoctorReportsWhyPodsDoNotRun": {
		"kelp kubectl describe", "kelp kubectl get", "kelp kubectl logs", "kelp kubectl taint", "kelp kubectl uncordon",
	},
	"TestDoctorWithoutKelp": {"journalctl", "kelp certificate rotate", "systemctl start", "timedatectl"},
}

// Untested has the other kinds, by the reason why no scenario takes them from the doctor's output.
var Untested = map[string][]string{
	"runs until it is interrupted":      {"iostat", "top", "kelp agent", "kelp server"},
	"test hosts have no package mirror": {"apt-get install"},
	"needs a slow or failing disk":      {"dmesg", "ls", "kelp check", "kelp snapshot verify", "kelp volume backup"},
	"needs a faulty network":            {"ip route", "kelp kubectl delete node", "kelp kubectl delete service"},
	"needs an ACME server":              {"kelp kubectl delete secret"},
	"its state ends by itself":          {"kelp crictl info", "kelp image list", "kelp kubectl rollout", "kelp volume cancel"},
}
