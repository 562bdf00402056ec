package display

import (
	"fmt"
	"math"
	"time"

	"github.com/dustin/go-humanize"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Unit says what the values of a chart measure.
type Unit string

// The units.
const (
	Percent      Unit = "percent"
	Count        Unit = "count"
	Milliseconds Unit = "milliseconds"
	Seconds      Unit = "seconds"
	Bytes        Unit = "bytes"
	Cores        Unit = "cores"
)

// noValue stands for a figure without records, which is not the same as zero.
const noValue = "-"

// Format returns a value with its unit.
func (u Unit) Format(value float64) string {
	switch u {
	case Percent:
		if value >= 100 {
			return "100%"
		}
		return fmt.Sprintf("%.2f%%", min(value, 99.99)) // rounding must not hide an outage
	case Milliseconds:
		if value >= 1000 {
			return fmt.Sprintf("%.1f s", value/1000)
		}
		return fmt.Sprintf("%.0f ms", math.Ceil(value))
	case Seconds:
		return duration.HumanDuration(time.Duration(math.Round(max(value, 0))) * time.Second)
	case Bytes:
		return printable.Size(int64(value))
	case Cores:
		if value >= 0.1 {
			return fmt.Sprintf("%.2f cores", value)
		}
		return fmt.Sprintf("%.3f cores", value)
	}
	return humanize.Comma(int64(math.Round(value)))
}

// ifRecorded formats a value that sums up a series.
func (u Unit) ifRecorded(series period.Series, value float64) string {
	if len(Line{Values: series}.Recorded()) == 0 {
		return noValue
	}
	return u.Format(value)
}

func age(now *period.Now, of time.Time) string {
	if of.IsZero() {
		return "none"
	}
	return Seconds.Format(now.Time.Sub(of).Seconds()) + " ago"
}
