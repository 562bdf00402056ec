package imagestore

import (
	"encoding/json"
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

func TestCatalogIsEncodedOnceForEachChange(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})
	s := NewServer(config.Default(), documents, byCommonName{})
	for images := range 4 {
		encoded := must(s.encodedCatalog(t.Context()))
		var c Catalog
		if err := json.Unmarshal(encoded.text, &c); err != nil || len(c.Images) != images {
			t.Errorf("nodes get %d of %d images, %v", len(c.Images), images, err)
		}
		must(0, state.Update(t.Context(), documents, "other", func(n *int) error { *n++; return nil }))
		if must(s.encodedCatalog(t.Context())) != encoded {
			t.Errorf("the catalog with %d images was read again without a change", images)
		}
		must(0, state.Update(t.Context(), documents, document, func(c *Catalog) error { return c.add([]imported.Image{{Name: fmt.Sprint("example.test/", images)}}) }))
	}
}
