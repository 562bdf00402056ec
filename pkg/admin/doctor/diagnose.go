package doctor

import (
	"slices"
	"strings"
)

// Subjects of findings.
const (
	subjectMachine      = "machine"
	subjectKelp         = "kelp"
	subjectCertificates = "certificates"
	subjectDatastore    = "datastore"
	subjectBoot         = "boot"
	subjectAPI          = "api"
	subjectAdmission    = "admission"
	subjectAPIServices  = "apiservices"
	subjectCluster      = "cluster"
	subjectControllers  = "controllers"
	subjectNodes        = "nodes"
	subjectNetwork      = "network"
	subjectDNS          = "dns"
	subjectPods         = "pods"
	subjectManifests    = "manifests"
	subjectCharts       = "charts"
	subjectSnapshots    = "snapshots"
	subjectServices     = "services"
	subjectVolumes      = "volumes"
)

// check returns the findings about one subject.
type check func(Evidence) []Finding

var (
	// machineChecks also work without the API.
	machineChecks = []check{
		checkKelp, checkBoot, checkDisks, checkCertificates, checkDatastore, checkAPI, checkPeers, checkMachines, checkPaths, checkOpenPorts,
		checkHiddenListeners, checkFloating,
	}
	clusterChecks = []check{
		checkAdmission, checkControllers, checkNodes, checkNetwork, checkDNS, checkSearchDomains, checkStorage, checkImages, checkVolumeBackups,
	}
	// applicationChecks are those that kelp status counts.
	applicationChecks = []check{
		checkDNSPolicies, checkPods, checkServed, checkSites, checkWebsites, checkTLSSecrets, checkDeletions, checkManifests, checkCharts, checkAnnotations,
	}
	furtherChecks = []check{
		checkFailover, checkLonghorn, checkRoleSelectors, checkOtherLoadBalancers, checkClosedServices, checkSnapshots, checkUpgradeRequests,
		checkUnchecked,
	}
)

func run(e Evidence, checks []check) (list []Finding) {
	for _, check := range checks {
		list = append(list, check(e)...)
	}
	return list
}

// Diagnose returns what is wrong according to the evidence.
func Diagnose(e Evidence) Report {
	e = e.withoutLeaving()
	r := Report{Node: e.Config.Node.Name, Time: e.Now}
	r.Findings = append(r.Findings, e.Host...)
	if restartsItself(e) { // the ports are its own
		r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return strings.HasPrefix(f.Subject, "port") })
	}
	r.Findings = append(r.Findings, run(e, machineChecks)...)
	if !e.API.Available() {
		r.Findings = append(r.Findings, unknown(subjectCluster, "nodes, pods, controllers, DNS and network were not checked: the API server is unreachable"))
		return r.causesFirst(e)
	}
	r.Findings = append(r.Findings, run(e, slices.Concat(clusterChecks, applicationChecks, furtherChecks))...)
	r.Findings = withoutContradicted(e, r.Findings)
	return r.causesFirst(e)
}

// withoutContradicted removes the good results of DNS and of this machine if other checks of them have
// found a fault.
func withoutContradicted(e Evidence, list []Finding) []Finding {
	ownDiskFails := func(s Storage) bool { return s.Node == e.Config.Node.Name && len(checkVolumeDisk(e, s)) > 0 }
	faulty := map[string]bool{
		subjectDNS:     slices.ContainsFunc(list, func(f Finding) bool { return f.Subject == subjectDNS && f.Level == Warning }),
		subjectMachine: len(e.Disks) > 0 || len(e.HiddenListeners) > 0 || slices.ContainsFunc(e.Storage, ownDiskFails),
	}
	return slices.DeleteFunc(list, func(f Finding) bool { return f.Level == Good && faulty[f.Subject] })
}
