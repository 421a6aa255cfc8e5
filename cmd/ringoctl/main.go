package main

import (
	"cmp"
	"context"
	"io"
	"os"

	"ringo/ctl/command"
	"ringo/internal/release"
)

// packaged is the package version that "make dist" sets when it builds this
// program.
var packaged string

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr)) }

func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	return command.Run(ctx, cmp.Or(packaged, release.Version()), args, out, errOut)
}
