package health

// The codes of changes of the host.
const (
	ClockDrift  Code = "clock-drift"
	HostChanged Code = "host-changed"
	LimitsLost  Code = "limits-lost"
)

func init() {
	defaults[ClockDrift] = Problem{Remedy: "synchronize the clocks of all machines, with chrony or systemd-timesyncd", Severity: Warning}
	defaults[HostChanged] = Problem{Remedy: "restart the service of kelp on that machine; pods keep running", Severity: Warning}
	defaults[LimitsLost] = Problem{Remedy: "find the program that changes cgroups on that machine, and then replace the pod", Severity: Warning}
}
