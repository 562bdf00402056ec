package kine

import (
	"context"
	"math"
	"time"

	"github.com/containerd/log"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/kelp-project/kelp/pkg/datastore/watchguard"
)

// newServer returns a gRPC server with the options of kine's own, and with interceptors. Unlike
// kine's own server it can be stopped quickly. The interceptors log to the logger of ctx.
func newServer(ctx context.Context, o Options) *grpc.Server {
	const overhead = 512 * 1024 // kine's allowance for the rest of the message
	interceptors := []grpc.UnaryServerInterceptor{withLogger(log.G(ctx))}
	if o.Remote != nil {
		interceptors = append(interceptors, serializeTxns(), correctTxn)
	}
	if o.Room != nil {
		interceptors = append(interceptors, o.Room.Intercept)
	}
	interceptors = append(interceptors, logFailedWrite)
	return grpc.NewServer(
		grpc.ChainUnaryInterceptor(interceptors...),
		grpc.ChainStreamInterceptor(cancelWatches, watchguard.Intercept),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: embed.DefaultGRPCKeepAliveMinTime}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			Time:    embed.DefaultGRPCKeepAliveInterval,
			Timeout: embed.DefaultGRPCKeepAliveTimeout,
		}),
		grpc.MaxConcurrentStreams(embed.DefaultMaxConcurrentStreams),
		grpc.MaxRecvMsgSize(int(embed.DefaultMaxRequestBytes)+overhead),
		grpc.MaxSendMsgSize(math.MaxInt32),
	)
}

// withLogger adds a logger to the context of requests.
func withLogger(logger *log.Entry) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		return handler(log.WithLogger(ctx, logger), request)
	}
}

// serializeTxns runs one transaction at a time. Otherwise correctTxn could mistake a concurrent
// deletion by this server for a rejected write.
func serializeTxns() grpc.UnaryServerInterceptor {
	turn := make(chan struct{}, 1)
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		if info.FullMethod != etcdserverpb.KV_Txn_FullMethodName {
			return handler(ctx, request)
		}
		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		defer func() { <-turn }()
		return handler(ctx, request)
	}
}

// cancelWatches cancels the watches of a stream shortly before kine notices that the client is
// gone. Otherwise each watch of kine reads from a closed channel in a busy loop until its context
// ends, which costs a second of CPU time when an API server stops. Remove it when kine's watch loop
// checks for a closed progress channel (0.17.10 does not).
func cancelWatches(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	return handler(server, &cancelStream{ServerStream: stream, ctx: ctx, cancel: cancel})
}

// cancelGrace is how long watches have to notice that their context is done.
const cancelGrace = 20 * time.Millisecond

type cancelStream struct {
	grpc.ServerStream
	ctx    context.Context
	cancel context.CancelFunc
}

// Context returns a context that ends shortly before RecvMsg returns an error.
func (s *cancelStream) Context() context.Context { return s.ctx }

// RecvMsg receives the next message.
func (s *cancelStream) RecvMsg(message any) error {
	err := s.ServerStream.RecvMsg(message)
	if err != nil {
		s.cancel()
		<-time.After(cancelGrace)
	}
	return err
}
