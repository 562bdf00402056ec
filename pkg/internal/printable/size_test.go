package printable

import "testing"

func TestSizesAndQuantitiesAgree(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		bytes          int64
		size, quantity string
	}{
		{-1, "0 B", "0"},
		{999, "999 B", "999"},
		{1536, "1.5 KiB", "1.5Ki"},
		{100 << 20, "100 MiB", "100Mi"},
		{2 << 30, "2.0 GiB", "2Gi"},
	} {
		if Size(c.bytes) != c.size || Quantity(c.bytes) != c.quantity {
			t.Errorf("%d bytes are %s and %s, want %s and %s", c.bytes, Size(c.bytes), Quantity(c.bytes), c.size, c.quantity)
		}
	}
}
