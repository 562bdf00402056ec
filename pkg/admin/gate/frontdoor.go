package gate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

const knockTimeout = 5 * time.Second

// frontDoor is the way of visitors to the gateway's pods, which the requests for sites do not take.
var frontDoor = apis.Application{ID: "Service/" + routing.Namespace + "/" + names.Gateway, URL: "tcp://"}

// knock needs only one address to accept a connection, because a server cannot reach those behind a NAT.
func (g Gate) knock(ctx context.Context) cluster.Seen {
	ctx, cancel := context.WithTimeout(ctx, knockTimeout)
	defer cancel()
	addresses, err := g.publicAddresses(ctx)
	connect := func(ctx context.Context, address string) (struct{}, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return struct{}{}, err
		}
		cancel()
		return struct{}{}, conn.Close()
	}
	for _, a := range fanout.Ask(ctx, addresses, 0, connect) {
		if err = a.Err; err == nil {
			return cluster.Seen{Application: frontDoor}
		}
	}
	return cluster.Seen{Application: frontDoor, Fault: err.Error()}
}

// publicAddresses returns at least one, or an error.
func (g Gate) publicAddresses(ctx context.Context) (list []string, _ error) {
	clients, err := g.Connect()
	if err != nil {
		return nil, err
	}
	service, err := clients.Kube.CoreV1().Services(routing.Namespace).Get(ctx, names.Gateway, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("could not check: %w", err)
	}
	ingress := service.Status.LoadBalancer.Ingress
	for _, at := range ingress[:min(len(ingress), maxGateways)] {
		for _, port := range service.Spec.Ports {
			if at.IP != "" && port.Protocol == corev1.ProtocolTCP {
				list = append(list, net.JoinHostPort(at.IP, fmt.Sprint(port.Port)))
			}
		}
	}
	if len(list) == 0 {
		return nil, errors.New("it has no address")
	}
	return list, nil
}
