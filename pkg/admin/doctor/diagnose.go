package doctor

import (
	"fmt"
	"maps"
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

// Diagnose returns what is wrong according to the evidence.
func Diagnose(e Evidence) Report {
	e = e.withoutLeaving()
	r := Report{Node: e.Config.Node.Name, Time: e.Now}
	r.Findings = append(r.Findings, e.Host...)
	if restartsItself(e) { // the ports are its own
		r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return strings.HasPrefix(f.Subject, "port") })
	}
	for _, check := range []func(Evidence) []Finding{checkKelp, checkBoot, checkDisks, checkCertificates, checkDatastore, checkAPI, checkPeers, checkPaths, checkOpenPorts, checkHiddenListeners, checkFloating} {
		r.Findings = append(r.Findings, check(e)...)
	}
	if !e.API.Available() {
		r.Findings = append(r.Findings, unknown(subjectCluster, "nodes, pods, controllers, DNS and network were not checked: the API server is unreachable"))
		return r.causesFirst(e)
	}
	for _, check := range []func(Evidence) []Finding{
		checkAdmission, checkControllers, checkNodes, checkNetwork, checkDNS, checkDNSPolicies, checkSearchDomains,
		checkStorage, checkImages, checkVolumeBackups, checkPods, checkFailover, checkLonghorn, checkRoleSelectors,
		checkServed, checkOtherLoadBalancers, checkSites, checkWebsites, checkTLSSecrets, checkClosedServices, checkDeletions,
		checkManifests, checkCharts, checkSnapshots, checkUpgradeRequests, checkRequests,
	} {
		r.Findings = append(r.Findings, check(e)...)
	}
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

// checkRequests reports objects that could not be listed.
func checkRequests(e Evidence) []Finding {
	var list []Finding
	for _, resource := range slices.Sorted(maps.Keys(e.Cluster.Errs)) {
		list = append(list, unknown(subjectCluster, fmt.Sprintf("cannot list %s: %s", resource, e.Cluster.Errs[resource])))
	}
	return list
}
