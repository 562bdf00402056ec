package kubelet

import (
	"context"
	"fmt"
	"net"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	corev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/connrotation"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	upstream "k8s.io/kubernetes/pkg/kubelet"
)

// connect sets the kubelet's API clients, with upstream's settings. They stop working when ctx
// ends. Otherwise a failed kubelet would renew the node's lease until the process exits, and the
// node would look healthy.
func connect(ctx context.Context, server *options.KubeletServer, deps *upstream.Dependencies) error {
	conf, err := clientcmd.BuildConfigFromFlags("", server.KubeConfig)
	if err != nil {
		return fmt.Errorf("read kubeconfig %s: %w", server.KubeConfig, err)
	}
	conf.ContentType, conf.QPS, conf.Burst = server.ContentType, float32(server.KubeAPIQPS), int(server.KubeAPIBurst)
	if conf.ContentType == runtime.ContentTypeProtobuf {
		conf.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	}
	dialer := connrotation.NewDialer((&net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}).DialContext)
	conf.Dial = func(dialing context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(dialing, network, address)
		if err == nil && ctx.Err() != nil { // after CloseAll
			_ = conn.Close()
			return nil, fmt.Errorf("the kubelet has stopped: %w", ctx.Err())
		}
		return conn, err
	}
	context.AfterFunc(ctx, dialer.CloseAll)
	deps.OnHeartbeatFailure = dialer.CloseAll
	if deps.KubeClient, err = kubernetes.NewForConfig(conf); err != nil {
		return fmt.Errorf("create client of the kubelet: %w", err)
	}
	events := rest.CopyConfig(conf)
	events.QPS, events.Burst = float32(server.EventRecordQPS), int(server.EventBurst)
	if events.QPS == 0 {
		events.QPS = -1 // 0 means no limit for the kubelet, and the default for the client
	}
	if deps.EventClient, err = corev1.NewForConfig(events); err != nil {
		return fmt.Errorf("create event client of the kubelet: %w", err)
	}
	heartbeats := rest.CopyConfig(conf)
	heartbeats.QPS = -1
	heartbeats.Timeout = min(server.NodeStatusUpdateFrequency.Duration, time.Duration(server.NodeLeaseDurationSeconds)*time.Second)
	if deps.HeartbeatClient, err = kubernetes.NewForConfig(heartbeats); err != nil {
		return fmt.Errorf("create heartbeat client of the kubelet: %w", err)
	}
	return nil
}

// withNodes returns a client that uses another one for Nodes. The kubelet needs a pointer.
func withNodes(c kubernetes.Interface, nodes corev1.NodeInterface) kubernetes.Interface {
	return &clientWithNodes{c, &coreWithNodes{c.CoreV1(), nodes}}
}

type clientWithNodes struct {
	kubernetes.Interface
	core corev1.CoreV1Interface
}

// CoreV1 returns the client of the core group.
func (c *clientWithNodes) CoreV1() corev1.CoreV1Interface { return c.core }

type coreWithNodes struct {
	corev1.CoreV1Interface
	nodes corev1.NodeInterface
}

// Nodes returns the client of Nodes.
func (c *coreWithNodes) Nodes() corev1.NodeInterface { return c.nodes }
