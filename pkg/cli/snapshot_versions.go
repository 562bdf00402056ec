package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// chooseData asks whether the data goes back with the images, or stays. Call it only if asks is true.
func chooseData(c *cli.Context, refusal *versions.Error) (takeBack bool, err error) {
	terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		return false, refusal // it names the flags
	}
	defer terminal.Close()
	return askAboutData(c.Context, c.App.Reader.(*os.File), terminal, refusal)
}

// askAboutData repeats the question until the answer is a choice. An empty answer stops the restore.
func askAboutData(ctx context.Context, input *os.File, w io.Writer, refusal *versions.Error) (takeBack bool, err error) {
	fmt.Fprintln(w, printable.Text(refusal.Error()))
	choices := "k/S"
	if refusal.CanGoBack() {
		choices = "b/k/S"
		fmt.Fprintf(w, "b: take the data of all restored volumes back too, as %s does\n", refusal.BackFlag)
	}
	fmt.Fprintf(w, "k: keep the newer data, and start the older images on it, as %s does\ns: stop\n", versions.KeepFlag)
	for {
		fmt.Fprintf(w, "What do you want? [%s] ", choices)
		answer := readLine(ctx, input)
		if !strings.HasSuffix(answer, "\n") {
			fmt.Fprintln(w)
			return false, errDeclined
		}
		switch strings.ToLower(strings.TrimSpace(answer)) {
		case "b", "back":
			if refusal.CanGoBack() {
				return true, nil
			}
		case "k", "keep":
			return false, nil
		case "", "s", "stop", "n", "no":
			return false, errDeclined
		}
	}
}
