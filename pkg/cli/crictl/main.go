package crictl

import (
	"fmt"
	"os"
)

// Main runs crictl with the arguments in os.Args. It exits if there is an error.
func Main() {
	fmt.Fprintln(os.Stderr, "crictl is not in this binary: run make build instead of go build")
}
