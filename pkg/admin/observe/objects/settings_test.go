package objects

import (
	"fmt"
	"testing"
)

func TestServicesAreFoundByTheirHostNames(t *testing.T) {
	services := ServiceNames{{"Service", "shop", "db"}: true, {"Service", "data", "cache"}: true}
	for text, want := range map[string]string{
		"db":                                   "[Service shop/db]",
		"host = db:5432":                       "[Service shop/db]",
		"postgres://user:secret@db/orders":     "[Service shop/db]",
		"http://db.shop.svc.cluster.local./":   "[Service shop/db]",
		"db-0.db":                              "[Service shop/db]",
		"redis://cache-0.cache.data.svc:6379/": "[Service data/cache]",
		"cache":                                "[]",
		"/var/lib/db db.conf db_name mydb":     "[]",
	} {
		if got := fmt.Sprint(services.In("shop", []string{text})); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestAddressesAreFoundInVariablesAndFiles(t *testing.T) {
	for value, want := range map[string]string{
		"db.data:5432": "[{DB_HOST is db.data:5432 db data 5432}]",
		"my_db":        "[{DB_HOST is my_db my_db  }]",
		"# url = http://old\nurl = \"postgres://me:secret@db\"\n": "[{url points to db db  }]",
		"name: db\nurl: https://www.example.com\n":                "[]",
	} {
		if got := fmt.Sprint(addressesIn("DB_HOST", map[string]string{"DB_HOST": value})); got != want {
			t.Errorf("%q: got %s, want %s", value, got, want)
		}
	}
}

func TestPortOfAHostCanBeInAnotherSetting(t *testing.T) {
	for file, want := range map[string]string{
		"DB_HOST=db\nDB_PORT=5432\n":             "[{DB_HOST is db and DB_PORT is 5432 db  5432}]",
		"db_host: db\ndb_port: 5432\n":           "[{db_host is db and db_port is 5432 db  5432}]",
		"PGHOST=db\nPGPORT=5432\n":               "[{PGHOST is db and PGPORT is 5432 db  5432}]",
		"DB_HOST=db:1\nDB_PORT=5432\n":           "[{DB_HOST is db:1 db  1}]",
		"DB_HOST=db\nWEB_PORT=80\n":              "[{DB_HOST is db db  }]",
		"DB_HOST=db\nDB_PORT=tcp://db:1\n":       "[{DB_HOST is db db  }]",
		"DB_HOST=a\nDB_PORT=1\n[b]\nDB_HOST=b\n": "[{DB_HOST is a a  } {DB_HOST is b b  }]",
	} {
		if got := fmt.Sprint(addressesIn("file", map[string]string{"file": file})); got != want {
			t.Errorf("%q: got %s, want %s", file, got, want)
		}
	}
}
