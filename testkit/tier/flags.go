package tier

import (
	_ "embed"
	"strings"
)

//go:embed quick.flags
var quickFlags string

// QuickCompilerFlags returns the -gcflags with which "make test" compiles, as arguments of the go command.
func QuickCompilerFlags() []string {
	var flags []string
	for line := range strings.Lines(quickFlags) {
		if strings.HasPrefix(line, "-gcflags=") {
			flags = append(flags, strings.TrimSpace(line))
		}
	}
	return flags
}
