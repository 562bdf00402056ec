package agent

import (
	"context"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/timerslack"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
)

// components lists what an agent runs.
func components(s *subsystems) []supervisor.Component {
	update, announcer := newUpdater(s), newAnnouncer(s)
	afterBalancer := []string{names.LoadBalancer}
	list := []supervisor.Component{
		{Name: names.Memory, Run: process.AdaptGC},
		disks.Watch(s.currentConfig, volumenode.StaticInUse),
		{Name: names.Timers, Run: timerslack.Merger{Disabled: s.config.DisableTimerSlack}.Run},
		node.HostChanges(s.config, s.reloader.SetHostChanges),
		s.meter.Component(),
		{Name: names.ConfigReload, Run: s.reloader.Run, Message: s.reloader.StatusMessage},
		{Name: names.LoadBalancer, Essential: true, Run: s.balancer.Run, Ready: s.balancer.Ready},
		{Name: names.ServerList, After: afterBalancer, Run: update.watchServers},
		{Name: names.CertificateRenewal, After: afterBalancer, Run: update.run},
		{Name: names.Tunnel, After: afterBalancer, Run: s.tunnels.Run},
		{Name: names.VolumeJobs, Run: s.volumes.Run},
		{Name: names.VolumeStandby, Run: s.volumes.Sources.Run},
		{Name: names.VolumeTrash, Run: s.trash.Run},
		node.FloatingAddresses(announcer),
		{Name: names.NodeUpgrade, After: []string{names.Kubelet}, Run: cluster.NewNodeUpgrader(s.currentConfig, s.restart, s.reloader, s.volumes.Sources).Run},
	}
	api := supervisor.Wait{For: names.LoadBalancer, State: "a server responds", Until: func(ctx context.Context) error {
		return poll.Forever(ctx, func(ctx context.Context) error { return s.checkServer(ctx, apiAddress) })
	}}
	// An agent without its node has nothing to keep running.
	ofNode := node.Components(s.config, s.node, s.volumes, node.Options{
		After: afterBalancer, API: api, Images: imagestore.NewSource(s.config.Paths()), Essential: true,
		Announcer: announcer, Restart: s.restart,
	})
	return append(list, node.TolerateNoServer(ofNode, api, s.node.Kubelet.HasStaticPods)...)
}
