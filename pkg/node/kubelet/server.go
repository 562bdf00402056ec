package kubelet

import (
	"context"
	"fmt"
	"sync"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/configz"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/kubernetes/cmd/kubelet/app"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/features"
	upstream "k8s.io/kubernetes/pkg/kubelet"
	kubeletconfig "k8s.io/kubernetes/pkg/kubelet/apis/config"
	kubeletscheme "k8s.io/kubernetes/pkg/kubelet/apis/config/scheme"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/node/shutdown"
	"github.com/kelp-project/kelp/pkg/process/timerslack"
)

// Server returns the complete options for upstream's Run, and the configuration with the drop-ins.
func Server(cfg config.Config, in Inputs, dropIns []DropIn) (*options.KubeletServer, *kubeletv1beta1.KubeletConfiguration, error) {
	merged, err := Merge(Configuration(cfg, in), dropIns)
	if err != nil {
		return nil, nil, err
	}
	set, err := Args(cfg, in)
	if err != nil {
		return nil, nil, err
	}
	internal, err := convert(merged)
	if err != nil {
		return nil, nil, err
	}
	server := &options.KubeletServer{KubeletFlags: *options.NewKubeletFlags(), KubeletConfiguration: *internal}
	if err := parse(server, set); err != nil {
		return nil, nil, err
	}
	if err := options.ValidateKubeletServer(server); err != nil {
		return nil, nil, fmt.Errorf("check kubelet configuration: %w", err)
	}
	return server, merged, nil
}

// convert applies upstream's defaults.
func convert(versioned *kubeletv1beta1.KubeletConfiguration) (*kubeletconfig.KubeletConfiguration, error) {
	scheme, _, err := kubeletscheme.NewSchemeAndCodecs()
	if err != nil {
		return nil, fmt.Errorf("register kubelet configuration: %w", err)
	}
	// Upstream (Kubernetes 1.37) panics in its defaults if these gates do not fit together.
	if err := arguments.CheckGateDependencies(versioned.FeatureGates); err != nil {
		return nil, fmt.Errorf("check kubelet drop-ins: %w", err)
	}
	versioned = versioned.DeepCopy()
	scheme.Default(versioned)
	internal := &kubeletconfig.KubeletConfiguration{}
	if err := scheme.Convert(versioned, internal, nil); err != nil {
		return nil, fmt.Errorf("convert kubelet configuration: %w", err)
	}
	return internal, nil
}

// parse applies the arguments, which override the files, as in upstream. Feature gates of both are
// merged.
func parse(server *options.KubeletServer, set *arguments.Set) error {
	gates := server.FeatureGates
	server.FeatureGates = map[string]bool{}
	fs := flagSet(&server.KubeletFlags, server)
	if err := set.Parse(func(argument string) error { return fs.Parse([]string{argument}) }); err != nil {
		return err
	}
	for name, on := range server.FeatureGates {
		if err := arguments.CheckGate(name, on); err != nil {
			return set.Problem("feature-gates", err)
		}
	}
	for name, on := range gates {
		if _, ok := server.FeatureGates[name]; !ok {
			server.FeatureGates[name] = on
		}
	}
	if err := arguments.CheckGateDependencies(server.FeatureGates); err != nil {
		return fmt.Errorf("check kubelet configuration: %w", err)
	}
	// Both have been read.
	server.KubeletConfigFile, server.KubeletDropinConfigDirectory = "", ""
	return nil
}

// configzName is the name with which the kubelet registers its configuration.
const configzName = "kubeletconfig"

// run does what upstream's command does after parsing, except for signals, logging and exits.
func (k *Kubelet) run(ctx context.Context, server *options.KubeletServer, volumes Volumes, stop shutdown.Options) error {
	// All components of the process share the feature gates.
	if err := utilfeature.DefaultMutableFeatureGate.SetFromMap(server.FeatureGates); err != nil {
		return fmt.Errorf("set feature gates: %w", err)
	}
	if err := moveStaleState(ctx, server); err != nil {
		return err
	}
	if connectCAdvisor(ctx, k.cfg.Paths().ContainerdSocket) != nil {
		return nil // ctx has ended
	}
	deps, err := app.UnsecuredDependencies(ctx, server, utilfeature.DefaultFeatureGate)
	if err != nil {
		return fmt.Errorf("prepare kubelet: %w", err)
	}
	if !utilfeature.DefaultFeatureGate.Enabled(features.PodAndContainerStatsFromCRI) {
		if deps.CAdvisorInterface, err = newCAdvisor(ctx, server); err != nil {
			return err
		}
	}
	volumeWriters := &writers{}
	deps.Options = append(deps.Options, func(created *upstream.Kubelet) {
		k.running.Store(created)
		volumeWriters.pods, volumeWriters.runtime = created, deps.RemoteRuntimeService
		created.AddPodSyncHandler(awaitedPods(timerslack.ExpectWork))
		k.KeptLogs.Attach(podlogs.Kubelet{LogDir: server.PodLogsDir, Pods: created.GetPods})
	})
	deps.OSInterface = keepLogs(ctx, deps.OSInterface, k.KeptLogs)
	waits := newVolumeWaits(volumes.CheckVolume, volumeWriters, server.RootDirectory)
	waits.admitWriter = volumes.AdmitWriter
	if err := guardVolumes(ctx, deps.VolumePlugins, waits); err != nil {
		return err
	}
	booting, booted := context.WithTimeout(ctx, bootTime)
	defer booted()
	awaitRegistration(booting, deps.VolumePlugins)
	guard, err := newCSIGuard(deps.VolumePlugins, func(ctx context.Context) error {
		exists := func(*corev1.Node) bool { return true }
		_, err := nodewatch.Until(ctx, server.KubeConfig, server.HostnameOverride, exists)
		return err
	})
	if err != nil {
		return err
	}
	deps.VolumePlugins = append(deps.VolumePlugins, guard)
	k.guard.Store(guard)
	defer k.guard.Store(nil)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { k.followResolvConf(ctx) })
	wg.Go(func() { _ = k.KeptLogs.Run(ctx) }) // no error is permanent
	if err := connect(ctx, server, deps); err != nil {
		return err
	}
	external := &externalIPs{addresses: k.cfg.Node.ExternalIPs}
	wg.Go(func() { k.reportInputs(ctx, server, external) })
	guarded := *server // upstream changes its options
	wg.Go(func() { k.watchProcesses(ctx, &guarded, k.podProcesses) })
	if server.CloudProvider != "external" { // otherwise that sets the addresses
		deps.KubeClient, deps.HeartbeatClient = external.client(deps.KubeClient), external.client(deps.HeartbeatClient)
	}
	deps.KubeClient = k.rejection.client(deps.KubeClient)
	if err := authenticateClients(ctx, server, deps); err != nil {
		return err
	}
	coordinator := shutdown.Attach(ctx, deps, stop)
	wg.Go(func() { coordinator.Run(ctx) })
	wg.Go(func() { guard.run(ctx) })
	configz.Delete(configzName) // from a failed run
	wg.Go(func() {
		if err := k.keepRegistered(ctx, server.KubeConfig, server.HostnameOverride, server.ProviderID); err != nil {
			log.G(ctx).WithError(err).Error("failed to watch node; it is not registered again when it is deleted")
		}
	})
	if err := k.attempts.run(func() error { return app.Run(ctx, server, deps, utilfeature.DefaultFeatureGate) }); err != nil {
		return fmt.Errorf("run kubelet: %w", err)
	}
	return nil
}

// writeConfiguration writes the configuration to a file for users to read.
func writeConfiguration(path string, effective *kubeletv1beta1.KubeletConfiguration) error {
	text, err := yaml.Marshal(effective)
	if err != nil {
		return fmt.Errorf("encode kubelet configuration: %w", err)
	}
	text = append([]byte("# Generated by kelp at its last start, including drop-ins. Changes to this file have no effect.\n"), text...)
	_, err = atomicfile.WriteIfChanged(path, text, 0o600)
	return err
}
