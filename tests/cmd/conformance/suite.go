package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// processes is the number of tests that run at the same time. They wait more than they work.
const processes = "10"

// suite runs tests in a cluster.
type suite struct {
	options
	lab     *hosts.Lab
	cluster *hosts.Cluster
	kelp    string // path of the binary on this machine
	dir     string // for the log and the report
}

// testCluster runs the conformance tests of Kubernetes from outside of the cluster.
func testCluster(ctx context.Context, s *suite) (report, error) {
	kubeconfig, err := s.cluster.Servers[0].Run(ctx, hosts.KelpPath, "kubeconfig")
	if err != nil {
		return report{}, err
	}
	config, kubectl := filepath.Join(s.lab.Dir, "kubeconfig"), filepath.Join(s.lab.Dir, "kubectl")
	err = errors.Join(
		os.WriteFile(config, []byte(kubeconfig), 0o600),
		os.WriteFile(kubectl, []byte("#!/bin/sh\nexec "+s.kelp+" kubectl \"$@\"\n"), 0o755))
	if err != nil {
		return report{}, fmt.Errorf("prepare the tests: %w", err)
	}
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", s.lab.Name, filepath.Join(built, "ginkgo"),
		"--procs="+processes, "--no-color", "-v", "--timeout=5h", "--label-filter=Conformance", "--focus="+s.focus, filepath.Join(built, "e2e.test"), "--",
		"--kubeconfig="+config, "--provider=skeleton", "--kubectl-path="+kubectl, "--report-dir="+s.dir, "--disable-log-dump", "--num-nodes=2")
	cmd.Env = append(os.Environ(), "GODEBUG=http2server=1")
	if err := s.log(cmd); err != nil {
		return report{}, err
	}
	return readReport(filepath.Join(s.dir, "junit_01.xml"), filepath.Join(built, "conformance.yaml"))
}

// impossible are tests of container runtimes that cannot pass on a test host: the first one needs an
// image with the digest of the official one, the others a host without a seccomp filter.
const impossible = "public image with digest|unconfined"

// testRuntime runs the tests of container runtimes on the server. The kubelet must not run, because it
// deletes pods that are not its own.
func testRuntime(ctx context.Context, s *suite) (report, error) {
	const program, output = "/var/lib/kelp/critest", "/var/lib/kelp/critest.xml"
	server := s.cluster.Servers[0]
	if err := server.CopyIn(ctx, filepath.Join(built, "critest"), program); err != nil {
		return report{}, err
	}
	if err := server.WriteFile(ctx, "/etc/kelp/kubelet.conf.d/invalid.conf", "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\ninvalid: true\n"); err != nil {
		return report{}, err
	}
	if err := server.WriteFile(ctx, "/etc/kelp/config.yaml.d/no-kubelet.yaml", "disableFallback: true\n"); err != nil {
		return report{}, err
	}
	if _, err := server.StopKelp(ctx); err != nil {
		return report{}, err
	}
	if _, err := server.StartKelp(ctx); err != nil {
		return report{}, err
	}
	err := hosts.Until(ctx, time.Minute, func(ctx context.Context) error {
		_, err := server.Run(ctx, hosts.KelpPath, "crictl", "version")
		return err
	})
	if err != nil {
		return report{}, fmt.Errorf("wait for containerd: %w", err)
	}
	cmd := server.Command(ctx, program, "-runtime-endpoint=unix:///run/kelp/containerd/containerd.sock",
		"-ginkgo.no-color", "-ginkgo.focus="+s.focus, "-ginkgo.skip="+impossible, "-ginkgo.junit-report="+output)
	if err := s.log(cmd); err != nil {
		return report{}, err
	}
	text, err := server.ReadFile(ctx, output)
	if err != nil {
		return report{}, err
	}
	path := filepath.Join(s.dir, "junit_01.xml")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return report{}, fmt.Errorf("write the report: %w", err)
	}
	return readReport(path, "")
}

// log runs the command with its output in e2e.log, and prints failed tests. The report tells whether
// tests failed, so the exit status does not matter. It deletes the report of an earlier run first.
func (s *suite) log(cmd *exec.Cmd) error {
	if err := errors.Join(os.RemoveAll(s.dir), os.MkdirAll(s.dir, 0o755)); err != nil {
		return fmt.Errorf("create directory of the results: %w", err)
	}
	path := filepath.Join(s.dir, "e2e.log")
	file, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("create the log of the tests: %w", err)
	}
	defer func() { _ = file.Close() }()
	output, err := cmd.StdoutPipe()
	if err != nil {
		return fmt.Errorf("read the output of the tests: %w", err)
	}
	cmd.Stderr = cmd.Stdout
	fmt.Println("running the tests; their output is in", path)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start the tests: %w", err)
	}
	lines := bufio.NewReader(io.TeeReader(output, file))
	done := 0
	for {
		line, err := lines.ReadString('\n')
		if strings.HasPrefix(line, "• ") {
			if done++; done%50 == 0 {
				fmt.Println(done, "tests have finished")
			}
		}
		if strings.HasPrefix(line, "  [FAIL]") {
			fmt.Print(line)
		}
		if err != nil {
			break
		}
	}
	var exit *exec.ExitError
	if err := cmd.Wait(); err != nil && !errors.As(err, &exit) {
		return fmt.Errorf("run the tests: %w", err)
	}
	return nil
}
