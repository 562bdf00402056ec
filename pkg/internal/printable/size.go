package printable

import (
	"strings"

	"github.com/dustin/go-humanize"
)

// Size returns a number of bytes in binary units, such as "1.5 GiB".
func Size[N ~int | ~int64 | ~uint64](bytes N) string { return humanize.IBytes(uint64(max(bytes, 0))) }

// Quantity is like Size in the notation of a claim's request, such as "1.5Gi" or "2Gi".
func Quantity(bytes int64) string {
	number, unit, _ := strings.Cut(Size(bytes), " ")
	return strings.TrimSuffix(number, ".0") + strings.TrimSuffix(unit, "B")
}
