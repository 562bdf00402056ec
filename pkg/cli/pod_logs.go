package cli

import (
	"cmp"
	"fmt"
	"iter"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/logs"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/pki"
)

func podLogsCommand() *cli.Command {
	return &cli.Command{
		Name: "pod-logs", Usage: "Print the logs of an application, also of pods that are gone", ArgsUsage: "KIND/NAME | POD",
		Description: `Prints the lines of all its containers on all nodes, in the order of time. KIND is deployment,
statefulset, daemonset, cronjob, job or pod, or the kind of another owner of pods. Nodes keep the
logs of ended containers for seven days. Exits with status 1 if a node does not respond.

Without root, or on another machine, it uses your kubeconfig. You need the right to read the logs
of the namespace.

Examples:
  # Read what a CronJob has written since last night
  kelp pod-logs cronjob/report --namespace shop --since 22:00

  # List the failed and slow requests of the last day
  kelp pod-logs daemonset/gateway --namespace kelp-gateway --since 1d`,
		Flags: withConfigFlags(
			&cli.StringFlag{Name: "namespace", Aliases: []string{"n"}, Usage: "`NAMESPACE` of the application", DefaultText: "that of the kubeconfig, or default"},
			&cli.StringFlag{Name: "since", Usage: "Begin at this `TIME`, such as 2h, 22:00 or 2027-01-31", DefaultText: "the first line"},
			&cli.StringFlag{Name: "until", Usage: "End at this `TIME`", DefaultText: "now"},
			outputFlag("text", "json"),
			&cli.StringFlag{Name: "kubeconfig", Usage: "Ask the server in this kubeconfig `FILE`", TakesFile: true},
			&cli.StringFlag{Name: "context", Usage: "Use the context with this `NAME` in the kubeconfig"}),
		Action: takesOne("workload or pod", "name it as for kubectl logs, such as deployment/web", printPodLogs),
	}
}

func printPodLogs(c *cli.Context) error {
	var q podlogs.Query
	var err error
	if q.Since, q.Until, err = periodFlags(c, time.Now()); err != nil {
		return err
	}
	server, namespace, err := serverForLogs(c)
	if err != nil {
		return err
	}
	q.Namespace = cmp.Or(c.String("namespace"), namespace, "default")
	q.Kind, q.Name = logs.ParseTarget(c.Args().First())
	if err := q.Validate(); err != nil {
		return hint.Wrap(err, "name it as for kubectl logs, such as deployment/web --namespace shop")
	}
	return logs.ReadPods(c.Context, server, q, func(lines iter.Seq[podlogs.Line]) error {
		count, err := logs.PrintPods(c.App.Writer, lines, c.String("output") == "json")
		if count == 0 && err == nil {
			fmt.Fprintf(c.App.ErrWriter, "No node has lines of %s/%s in namespace %s for this period.\n", q.Kind, q.Name, q.Namespace)
			if q.Kind == podlogs.Pod {
				fmt.Fprintf(c.App.ErrWriter, "For all pods of a workload, add its kind, as in deployment/%s.\n", q.Name)
			}
		}
		return err
	})
}

// serverForLogs returns the configuration of the user's kubeconfig with its namespace, or that of this server.
func serverForLogs(c *cli.Context) (_ *rest.Config, namespace string, _ error) {
	client, err := kubeconfigClient(c, nil)
	if err != nil {
		return nil, "", err
	}
	if client != nil {
		return client.Config, client.Namespace, nil
	}
	cfg, err := loadOnServer(c)
	if err != nil {
		return nil, "", err
	}
	own, err := kubeclient.Config(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	return own, "", err
}
