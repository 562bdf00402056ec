package issue

// Subjects of findings.
const (
	SubjectMachine      = "machine"
	SubjectKelp         = "kelp"
	SubjectCertificates = "certificates"
	SubjectDatastore    = "datastore"
	SubjectBoot         = "boot"
	SubjectAPI          = "api"
	SubjectAdmission    = "admission"
	SubjectAPIServices  = "apiservices"
	SubjectCluster      = "cluster"
	SubjectControllers  = "controllers"
	SubjectNodes        = "nodes"
	SubjectNetwork      = "network"
	SubjectDNS          = "dns"
	SubjectPods         = "pods"
	SubjectChanges      = "changes"
	SubjectManifests    = "manifests"
	SubjectCharts       = "charts"
	SubjectSnapshots    = "snapshots"
	SubjectServices     = "services"
	SubjectVolumes      = "volumes"
	SubjectImages       = "images"
	SubjectFailover     = "failover"
	SubjectFirewall     = "firewall" // a check of the machine
)

// SubjectDiskSpeed is the preflight check of the disk's speed.
const SubjectDiskSpeed = "disk speed"
