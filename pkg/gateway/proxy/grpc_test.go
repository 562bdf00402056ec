package proxy

import (
	"crypto/tls"
	"fmt"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestForwardsGRPC(t *testing.T) {
	t.Parallel()
	f := start(t)
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", loopback+":0")
	if err != nil {
		t.Fatal(err)
	}
	service := health.NewServer()
	service.SetServingStatus("shop", grpc_health_v1.HealthCheckResponse_SERVING)
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, service)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	f.service("health", listener.Addr().String())
	rule := prefix("/grpc.health.v1.Health", "health")
	rule.Matches[0].Headers = []routing.ValueMatch{{Name: "tenant_id", Value: "a"}} // metadata can have underscores
	rule.Backends[0].Protocol = routing.BackendH2C
	f.route("health", rule)

	for port, credential := range map[int32]credentials.TransportCredentials{
		f.http: insecure.NewCredentials(), f.https: credentials.NewTLS(&tls.Config{InsecureSkipVerify: true, ServerName: "app.example.com"}),
	} {
		c, err := grpc.NewClient(fmt.Sprintf("%s:%d", loopback, port), grpc.WithTransportCredentials(credential))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		client, ctx := grpc_health_v1.NewHealthClient(c), metadata.AppendToOutgoingContext(t.Context(), "tenant_id", "a")
		f.eventually("the service responds", func() error {
			_, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: "shop"})
			return err
		})
		// The trailers contain the status.
		if _, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: "other"}); grpcstatus.Code(err) != codes.NotFound {
			t.Errorf("an unknown service has the status %v, want NotFound", err)
		}
		if _, err := client.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{}); grpcstatus.Code(err) != codes.Unimplemented {
			t.Errorf("a request without a route has the status %v, want Unimplemented", err)
		}
		stream, err := client.Watch(ctx, &grpc_health_v1.HealthCheckRequest{Service: "shop"})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []grpc_health_v1.HealthCheckResponse_ServingStatus{grpc_health_v1.HealthCheckResponse_SERVING, grpc_health_v1.HealthCheckResponse_NOT_SERVING} {
			if got, err := stream.Recv(); err != nil || got.GetStatus() != want {
				t.Fatalf("the stream has %v: %v, want %v", got, err, want)
			}
			service.SetServingStatus("shop", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
		}
		service.SetServingStatus("shop", grpc_health_v1.HealthCheckResponse_SERVING)
	}
}
