package cli

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/addons"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/pki"
)

// completionTimeout limits how long the shell waits for names that are in the cluster.
const completionTimeout = 2 * time.Second

// argumentNames returns the names that commands accept as arguments. The names are nil if the user
// cannot read them.
var argumentNames = map[string]func(*cli.Context) []string{
	"kelp args":               func(*cli.Context) []string { return componentsWithArguments },
	"kelp completion":         func(*cli.Context) []string { return shells },
	"kelp certificate rotate": certificateNames,
	"kelp snapshot delete":    snapshotNames,
	"kelp snapshot restore":   snapshotNames,
	"kelp snapshot show":      snapshotNames,
	"kelp snapshot upload":    snapshotNames,
	"kelp snapshot verify":    snapshotNames,
	"kelp node evict":         nodeNames,
	"kelp node lost":          nodeNames,
	"kelp node restart":       nodeNames,
	"kelp node reboot":        nodeNames,
	"kelp token delete":       tokenNames,
	"kelp addon delete":       addonNames,
	"kelp image delete":       imageNames,
	"kelp volume list":        claimNames,
	"kelp volume backup":      claimNames,
	"kelp volume accept":      claimNames,
	"kelp volume restore":     claimNames,
	"kelp volume move":        claimNames,
	"kelp volume undelete":    claimNames,
	"kelp volume cancel":      claimNames,
	"kelp volume credentials": claimNames,
}

func certificateNames(c *cli.Context) (names []string) {
	cfg, err := runningConfig(c)
	if err != nil {
		return nil
	}
	for _, e := range pki.Table(cfg) {
		if e.Usage != pki.CA {
			names = append(names, e.Name)
		}
	}
	return names
}

func snapshotNames(c *cli.Context) (names []string) {
	cfg, err := loadForSnapshots(c)
	if err != nil {
		return nil
	}
	list, _ := store.OwnerOf(cfg).Located().List()
	for _, e := range list {
		names = append(names, e.Name)
	}
	return names
}

func nodeNames(c *cli.Context) (names []string) {
	cluster, _ := clusterNodes(c)
	for _, n := range cluster.Nodes {
		names = append(names, n.Name)
	}
	return names
}

func tokenNames(c *cli.Context) (names []string) {
	_ = withTokens(c, func(ctx context.Context, s tokenStore) error { // without an answer, there are no names
		records, err := s.List(ctx)
		for _, r := range records {
			names = append(names, r.ID)
		}
		return err
	})
	return names
}

func addonNames(c *cli.Context) []string {
	cfg, err := loadOnServer(c)
	if err != nil {
		return nil
	}
	names, _ := addons.Orphans(c.Context, cfg)
	return names
}

func claimNames(c *cli.Context) (names []string) {
	cfg, err := loadOnServer(c)
	if err != nil {
		return nil
	}
	client, err := apiClient(cfg)
	if err != nil {
		return nil
	}
	claims, err := client.CoreV1().PersistentVolumeClaims("").List(c.Context, metav1.ListOptions{})
	if err != nil {
		return nil
	}
	for _, claim := range claims.Items {
		names = append(names, claim.Namespace+"/"+claim.Name)
	}
	return names
}
