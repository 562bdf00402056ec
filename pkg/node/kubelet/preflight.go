package kubelet

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"k8s.io/component-helpers/node/util/sysctl"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
)

// preflight returns an error for problems at which the kubelet would exit the process.
func preflight(server *options.KubeletServer) error {
	var errs []error
	errs = append(errs, checkPort(server.Address, server.Port), checkPort(server.HealthzBindAddress, server.HealthzPort))
	if server.ProtectKernelDefaults {
		errs = append(errs, checkKernelSettings(sysctl.New().GetSysctl))
	}
	return errors.Join(errs...)
}

// checkPort returns an error if the kubelet cannot listen on a port.
func checkPort(address string, port int32) error {
	if port == 0 {
		return nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(int(port))))
	if err != nil {
		return fmt.Errorf("port of the kubelet: %w", err)
	}
	return l.Close()
}

// logind are the paths that the kubelet needs to delay a shutdown of the machine.
var logind = []string{"/run/systemd/system", "/run/dbus/system_bus_socket"}

// checkLogind returns an error if graceful shutdown is configured but cannot work. Upstream only
// logs it.
func checkLogind(server *options.KubeletServer, exists func(path string) bool) error {
	if server.ShutdownGracePeriod.Duration == 0 && len(server.ShutdownGracePeriodByPodPriority) == 0 {
		return nil
	}
	for _, path := range logind {
		if !exists(path) {
			return fmt.Errorf("shutdownGracePeriod of the kubelet requires systemd-logind and D-Bus, but %s does not exist: start dbus or remove the setting", path)
		}
	}
	return nil
}

// kernelSettings are the values that the kubelet requires with protectKernelDefaults.
var kernelSettings = map[string]int{
	sysctl.VMOvercommitMemory: sysctl.VMOvercommitMemoryAlways,
	sysctl.VMPanicOnOOM:       sysctl.VMPanicOnOOMInvokeOOMKiller,
	sysctl.KernelPanic:        sysctl.KernelPanicRebootTimeout,
	sysctl.KernelPanicOnOops:  sysctl.KernelPanicOnOopsAlways,
	sysctl.RootMaxKeys:        sysctl.RootMaxKeysSetting,
	sysctl.RootMaxBytes:       sysctl.RootMaxBytesSetting,
}

func checkKernelSettings(read func(name string) (int, error)) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(kernelSettings)) {
		dotted := strings.ReplaceAll(name, "/", ".")
		if got, err := read(name); err != nil {
			errs = append(errs, fmt.Errorf("read %s: %w", dotted, err))
		} else if got != kernelSettings[name] {
			errs = append(errs, fmt.Errorf("kernel setting %s is %d, but must be %d with protect-kernel-defaults: set it in /etc/sysctl.d", dotted, got, kernelSettings[name]))
		}
	}
	return errors.Join(errs...)
}
