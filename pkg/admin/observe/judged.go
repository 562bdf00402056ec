package observe

// Judged returns the part of the doctor's evidence that the status and the alerts also get, from their own
// observations or from the reports of the machines. Only this part can show a problem. The other fields can
// explain a problem, or show a warning.
func (e Evidence) Judged() Evidence {
	return Evidence{
		Now:    e.Now,
		Config: e.Config,
		Server: e.Server,

		// The running kelp repeats these observations, and reports the results as its problems.
		Status:          e.Status,
		StatusErr:       e.StatusErr,
		ConfigErr:       e.ConfigErr,
		Host:            e.Host,
		Disks:           e.Disks,
		Paths:           e.Paths,
		Certificates:    e.Certificates,
		CertificatesErr: e.CertificatesErr,

		// CollectSummary observes these.
		Machines:  e.Machines,
		Datastore: Datastore{Kind: e.Datastore.Kind, Err: e.Datastore.Err, Members: e.Datastore.Members, Alarms: e.Datastore.Alarms},
		API:       e.API,
		Cluster:   e.Cluster,
		Floating:  e.Floating,
		Volumes:   e.Volumes,
		Failover:  Failover{Silent: e.Failover.Silent},
		Traffic:   e.Traffic,

		// The probes observe these.
		DNS:         DNS{Server: e.DNS.Server, Name: e.DNS.Name, Err: e.DNS.Err, Latency: e.DNS.Latency},
		Connections: e.Connections,
		Images:      e.Images,
		Writes:      e.Writes,
		Storage:     e.Storage,
		LacksISCSI:  e.LacksISCSI,
		Sockets:     e.Sockets,
	}
}
