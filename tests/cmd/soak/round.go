package main

import (
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// stepLimit bounds each step of a round.
const stepLimit = 5 * time.Minute

//go:embed application.yaml
var application string

// steps are the scripts of a round. One with await is repeated on each server until it succeeds.
var steps = []struct {
	what   string
	await  bool
	script string
}{
	{"install the chart", false, `kelp kubectl create namespace $NAME
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own -addext subjectAltName=DNS:own.$NAME.test -keyout /run/own.key -out /run/own.crt
kelp kubectl -n $NAME create secret tls own --cert=/run/own.crt --key=/run/own.key
kelp kubectl create -f - <<END
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: $NAME, namespace: kube-system}
spec: {chartContent: "$CHART", targetNamespace: $NAME, set: {image: "$IMAGE"}}
END`},
	{"visit the sites", true, `kelp kubectl -n $NAME wait --for=jsonpath={.status.readyReplicas}=3 statefulset/web
kelp kubectl get secret/gateway-ca -n kube-system -o 'jsonpath={.data.tls\.crt}' | base64 -d >/run/automatic.crt
kelp kubectl get secret/own -n $NAME -o 'jsonpath={.data.tls\.crt}' | base64 -d >/run/own.crt
for site in automatic own; do
	curl -sSf --fail-early --max-time 5 --cacert /run/$site.crt --connect-to ::$ADDRESS: "https://$site.$NAME.test/[1-20]"
done`},
	{"use the pods", false, `for pod in web-0 web-1 web-2; do
	kelp kubectl -n $NAME exec $pod -- dd if=/dev/urandom of=/data/file bs=1M count=1
	kelp kubectl -n $NAME logs $pod
done`},
	{"save and delete a snapshot", false, `kelp snapshot save --name $NAME
kelp snapshot delete $(kelp snapshot list -o name | grep $NAME-)`},
	{"delete the application", false, `kelp kubectl -n kube-system delete helmchart $NAME
kelp kubectl delete namespace $NAME
kelp image delete $IMAGE`},
	{"wait until the volumes are deleted", true, `volumes=$(kelp kubectl get pv -o name); echo "$volumes" >&2; test -z "$volumes"`},
	{"empty the trash", false, `kelp volume purge --yes`},
	// The kubelet would keep the image until the disk is almost full.
	{"remove the image from the nodes", true, `if kelp crictl inspecti -q $IMAGE >/dev/null; then kelp crictl rmi $IMAGE; fi`},
}

// cluster is the cluster under test.
type cluster struct {
	servers []*hosts.Host
	image   v1.Image // of the test application
}

// runRound installs, uses and deletes an application. The servers take turns.
func (c cluster) runRound(ctx context.Context, round int) error {
	server, image := c.servers[round%len(c.servers)], fmt.Sprint("example.test/soak:", round)
	chart, err := charttest.Archive("soak", fmt.Sprint("1.0.", round), map[string]string{"templates/application.yaml": application})
	if err != nil {
		return err
	}
	if err := c.importImage(ctx, server, image); err != nil {
		return fmt.Errorf("import an image: %w", err)
	}
	variables := fmt.Sprintf("NAME=soak-%d IMAGE=%s CHART=%s\n", round, image, base64.StdEncoding.EncodeToString(chart))
	for _, step := range steps {
		if step.await {
			err = c.awaitOnAll(ctx, variables+step.script)
		} else {
			err = runScript(ctx, server, variables+step.script, "")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	return nil
}

func (c cluster) awaitOnAll(ctx context.Context, script string) error {
	for _, h := range c.servers {
		if err := hosts.Until(ctx, stepLimit, func(ctx context.Context) error { return runScript(ctx, h, script, "") }); err != nil {
			return err
		}
	}
	return nil
}

func runScript(ctx context.Context, h *hosts.Host, script, input string) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	_, err := h.RunInput(ctx, input, "sh", "-euc", "ADDRESS="+h.Address+"\n"+script)
	return err
}

// importImage imports the test application with a new layer.
func (c cluster) importImage(ctx context.Context, server *hosts.Host, reference string) error {
	layer, err := random.Layer(megabyte, types.DockerLayer)
	if err != nil {
		return err
	}
	image, err := mutate.AppendLayers(c.image, layer)
	if err != nil {
		return err
	}
	tag, err := name.NewTag(reference)
	if err != nil {
		return err
	}
	var archive strings.Builder
	if err := tarball.Write(tag, image, &archive); err != nil {
		return err
	}
	return runScript(ctx, server, "kelp image import --quiet -", archive.String())
}
