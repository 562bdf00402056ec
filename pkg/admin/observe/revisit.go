package observe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
)

// Revisit is a site whose requests have failed.
type Revisit struct {
	Site string // such as Ingress/shop/web
	Host string // one of its names
}

// RevisitSites lets the pods of the gateway repeat a failed request of each site. It does not wait for the
// sites: a later Traffic has the results.
func RevisitSites(ctx context.Context, cfg config.Config, gateways []string, sites []Revisit) error {
	if len(sites) == 0 || len(gateways) == 0 {
		return nil
	}
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	for _, site := range sites {
		err = errors.Join(err, site.start(ctx, client, gateways[:min(len(gateways), MaxNodes)]))
	}
	return err
}

// start names the host only if all pods have forgotten what has failed, because a home page proves less.
func (r Revisit) start(ctx context.Context, client objects.Client, gateways []string) error {
	answers := fanout.Ask(ctx, gateways, 0, func(ctx context.Context, pod string) (routing.Revisit, error) {
		return Revisit{Site: r.Site}.ask(ctx, client, pod)
	})
	for _, a := range answers {
		if a.Err != nil || a.Value.HasFailed {
			return a.Err
		}
	}
	_, err := r.ask(ctx, client, gateways[0])
	return err
}

func (r Revisit) ask(ctx context.Context, client objects.Client, pod string) (answer routing.Revisit, err error) {
	body, err := client.Kube.CoreV1().RESTClient().Post().Namespace(routing.Namespace).Resource("pods").
		Name(fmt.Sprintf("http:%s:%d", pod, routing.ManagementPort)).SubResource("proxy").Suffix(routing.RevisitPath).
		Param("route", r.Site).Param("host", r.Host).DoRaw(ctx)
	if err != nil {
		return answer, fmt.Errorf("ask pod %s to visit %s: %w", pod, r.Site, err)
	}
	err = json.Unmarshal(body, &answer)
	return answer, err
}
