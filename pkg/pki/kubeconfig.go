package pki

import (
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// clusterName is the name of the cluster, user and context in a kubeconfig, as in k3s.
const clusterName = "default"

// ServerURL returns the URL of the API server for components on this machine.
func ServerURL(cfg config.Config) string {
	host := "127.0.0.1"
	if b := cfg.API.BindAddress; b.IsValid() && !b.IsUnspecified() {
		host = b.String()
	}
	return "https://" + net.JoinHostPort(host, strconv.Itoa(int(cfg.API.HTTPSPort)))
}

// kubeconfig returns the kubeconfig of an entry. Unless it embeds certificates, it refers to their
// files, which client-go reloads when they change.
func kubeconfig(cfg config.Config, e Entry, url string) ([]byte, error) {
	ca := CAFiles(cfg.Paths(), ServerCA).Cert
	cluster, client := clientcmdapi.NewCluster(), clientcmdapi.NewAuthInfo()
	cluster.Server = url
	cluster.CertificateAuthority, client.ClientCertificate, client.ClientKey = ca, e.Files.Cert, e.Files.Key
	if e.Embed {
		for _, f := range []struct {
			data *[]byte
			path *string
		}{
			{&cluster.CertificateAuthorityData, &cluster.CertificateAuthority},
			{&client.ClientCertificateData, &client.ClientCertificate},
			{&client.ClientKeyData, &client.ClientKey},
		} {
			text, err := os.ReadFile(*f.path)
			if err != nil {
				return nil, fmt.Errorf("create kubeconfig of %s: %w", e.Name, err)
			}
			*f.data, *f.path = text, ""
		}
	}
	return render(cluster, client, clientcmdapi.Context{Cluster: clusterName, AuthInfo: clusterName})
}

// render returns a kubeconfig with one cluster and one user. The context has the name of the user.
func render(cluster *clientcmdapi.Cluster, client *clientcmdapi.AuthInfo, context clientcmdapi.Context) ([]byte, error) {
	c, userName := clientcmdapi.NewConfig(), context.AuthInfo
	c.Clusters[context.Cluster], c.AuthInfos[userName], c.Contexts[userName] = cluster, client, &context
	c.CurrentContext = userName
	text, err := clientcmd.Write(*c)
	if err != nil {
		return nil, fmt.Errorf("create kubeconfig of %s: %w", userName, err)
	}
	return text, nil
}

// writeKubeconfigs writes the kubeconfigs that have changed.
func writeKubeconfigs(cfg config.Config, table []Entry, url string) error {
	var work errgroup.Group
	for _, e := range table {
		if e.Kubeconfig != "" {
			work.Go(func() error { return writeKubeconfig(cfg, e, url) })
		}
	}
	return work.Wait()
}

func writeKubeconfig(cfg config.Config, e Entry, url string) error {
	text, err := kubeconfig(cfg, e, url)
	if err != nil {
		return err
	}
	dir := filepath.Dir(e.Kubeconfig)
	if e.Embed {
		// The directory is not only for secrets: others may read it.
		if err := atomicfile.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("create kubeconfig directory: %w", err)
		}
		return writeAdminKubeconfig(cfg, text, os.FileMode(cfg.Kubeconfig.Mode))
	}
	if err := makePrivateDir(dir); err != nil {
		return err
	}
	_, err = atomicfile.WriteIfChanged(e.Kubeconfig, text, keyMode)
	return err
}

// writeAdminKubeconfig writes the administrator's kubeconfig, readable for its group if that exists.
func writeAdminKubeconfig(cfg config.Config, text []byte, mode os.FileMode) error {
	path := cfg.Kubeconfig.Path
	gid, err := groupOf(cfg)
	if cfg.Kubeconfig.Group != "" && err == nil {
		mode |= 0o040
	}
	if _, err := atomicfile.WriteIfChanged(path, text, mode); err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	if have, ok := info.Sys().(*syscall.Stat_t); ok && int(have.Gid) == gid {
		return nil
	}
	if err := os.Chown(path, -1, gid); err != nil {
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	return nil
}

// groupOf returns the ID of the group that can read the administrator's kubeconfig. It returns that
// of this process if none is set, and also, with an error, if the group does not exist.
func groupOf(cfg config.Config) (int, error) {
	name := cfg.Kubeconfig.Group
	if name == "" {
		return os.Getgid(), nil
	}
	if id, err := strconv.Atoi(name); err == nil && id >= 0 {
		return id, nil
	}
	group, err := user.LookupGroup(name)
	if err != nil {
		return os.Getgid(), fmt.Errorf("kubeconfig.group: %w", err)
	}
	return strconv.Atoi(group.Gid)
}
