//go:build conformance

package gatewayconformance

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/gatewayreport"
	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Environment variables of the process that runs the suite.
const (
	reportVariable  = "KELP_CONFORMANCE_REPORT"
	versionVariable = "KELP_CONFORMANCE_VERSION"
)

// Paths from the directory of this package.
const (
	publishedReport = "../../../docs/reference/gateway-api-conformance.yaml"
	logFile         = "../../../.build/gateway-conformance.log"
)

// TestMain boots a test host, and runs the tests in a second process in its network.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(reportVariable) != "" {
		os.Exit(m.Run())
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx)
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	binary, err := hosts.Binary()
	if err != nil {
		return err
	}
	lab, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, lab.Close(ctx))
	}()
	images, err := writeImages(ctx, lab.Dir)
	if err != nil {
		return err
	}
	plan := hosts.Plan{Servers: 1, Config: "network: {loadBalancerAddresses: [" + pool + "]}"}
	if plan.Kelp, err = lab.Share(binary); err != nil {
		return err
	}
	cluster, err := lab.BootCluster(ctx, plan)
	if err != nil {
		return err
	}
	server := cluster.Servers[0]
	for _, path := range images {
		if err := server.CopyIn(ctx, path, "/var/lib/kelp/images/"+filepath.Base(path)); err != nil {
			return err
		}
	}
	if out, err := exec.CommandContext(ctx, "ip", "-n", lab.Name, "route", "add", pool, "via", server.Address).CombinedOutput(); err != nil {
		return fmt.Errorf("add a route to the addresses of Gateways: %w: %s", err, out)
	}
	// The suite connects as soon as a Gateway has an address, which can be before kube-proxy has its rules.
	// If the server sent that packet back to its router, it would track the connection without NAT, and the
	// tests of TCP backends never open another one.
	if _, err := server.Run(ctx, "ip", "route", "add", "unreachable", pool); err != nil {
		return err
	}
	err = hosts.Until(ctx, 2*time.Minute, func(ctx context.Context) error {
		_, err := server.Run(ctx, hosts.KelpPath, "kubectl", "wait", "--for=condition=Accepted", "--timeout=10s", "gatewayclass/kelp")
		return err
	})
	if err != nil {
		return fmt.Errorf("wait for the GatewayClass: %w", err)
	}
	log, err := os.Create(logFile)
	if err != nil {
		return fmt.Errorf("create log of the suite: %w", err)
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	result, err := test(ctx, lab, server, log)
	server.Dump(ctx, log)
	if err != nil {
		return fmt.Errorf("%w; see %s", err, logFile)
	}
	return publish(result)
}

// test runs the suite and returns its outcome. It prints the names of the tests, and writes all output
// to log.
func test(ctx context.Context, lab *hosts.Lab, server *hosts.Host, log io.Writer) (*gatewayreport.Outcome, error) {
	kubeconfig, err := server.Run(ctx, hosts.KelpPath, "kubeconfig")
	if err != nil {
		return nil, err
	}
	version, err := server.Shell(ctx, hosts.KelpPath+" --version | head -n 1 | cut -d' ' -f2")
	if err != nil {
		return nil, err
	}
	config, report := filepath.Join(lab.Dir, "kubeconfig"), filepath.Join(lab.Dir, "report.yaml")
	if err := os.WriteFile(config, []byte(kubeconfig), 0o600); err != nil {
		return nil, fmt.Errorf("write kubeconfig: %w", err)
	}
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", lab.Name, os.Args[0], "-test.v", "-test.timeout=3h", "-test.run="+selected())
	cmd.Env = append(os.Environ(), "KUBECONFIG="+config, reportVariable+"="+report, versionVariable+"="+strings.TrimSpace(version))
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("read output of the suite: %w", err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the suite: %w", err)
	}
	lines := bufio.NewReader(output)
	for {
		line, err := lines.ReadString('\n')
		_, _ = io.WriteString(log, line)
		if name, ok := strings.CutPrefix(line, "=== RUN   TestConformance/"); ok && !strings.Contains(name, "/") {
			fmt.Print(name)
		}
		if err != nil {
			break
		}
	}
	exit := cmd.Wait()
	text, err := os.ReadFile(report)
	if err != nil {
		return nil, errors.Join(exit, fmt.Errorf("the suite has written no report: %w", err))
	}
	return &gatewayreport.Outcome{Report: text, Exit: exit}, nil
}

// selected returns the regular expression for the tests to run.
func selected() string { return flag.Lookup("test.run").Value.String() }

// publish writes the report to the documentation, if all tests have run. It returns an error if a test
// has failed.
func publish(result *gatewayreport.Outcome) error {
	if selected() == "" {
		if err := os.WriteFile(publishedReport, result.Report, 0o644); err != nil {
			return fmt.Errorf("write the report: %w", err)
		}
	}
	if err := result.Judge(os.Stdout); err != nil {
		return fmt.Errorf("%w; see %s", err, logFile)
	}
	return nil
}
