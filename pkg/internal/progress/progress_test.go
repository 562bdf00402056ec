package progress

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestPrinterShowsEachStepAndFewCounts(t *testing.T) {
	t.Parallel()
	for terminal, want := range map[bool]string{
		false: "Waiting\nCopying: 1.0 KiB\nCopying: 3.0 KiB of 4.0 KiB\nTwo lines\n",
		true:  "Waiting\nCopying: 1.0 KiB\r\x1b[KCopying: 3.0 KiB of 4.0 KiB\r\x1b[KTwo lines\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := &Printer{To: &out, Terminal: terminal}
			report := Func(p.Print)
			report.Step("Waiting")
			<-time.After(time.Minute)
			report.Step("Waiting")
			report.Bytes("Copying", 1<<10, 0)
			report.Bytes("Copying", 2<<10, 0)
			<-time.After(time.Minute)
			report.Bytes("Copying", 3<<10, 4<<10)
			report.Step("Two\nlines")
			p.Close()
			if out.String() != want {
				t.Errorf("printed %q, want %q", &out, want)
			}
		})
	}
}
