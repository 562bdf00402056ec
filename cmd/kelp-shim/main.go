package main

import (
	"context"

	"github.com/kelp-project/kelp/pkg/node/shim"
)

func main() { shim.Run(context.Background()) }
