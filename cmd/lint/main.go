package main

import (
	"os"
	"slices"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/passes/framepointer"
	"golang.org/x/tools/go/analysis/passes/unsafeptr"
	"golang.org/x/tools/go/analysis/suite/vet"
	"honnef.co/go/tools/lintcmd"
	"honnef.co/go/tools/simple"
	"honnef.co/go/tools/staticcheck"
	"honnef.co/go/tools/stylecheck"
	"honnef.co/go/tools/unused"
)

// omitted lists the analyzers of go vet whose rules do not hold without an operating system.
var omitted = []*analysis.Analyzer{
	unsafeptr.Analyzer,    // the nucleus makes pointers from addresses
	framepointer.Analyzer, // its assembly owns RBP
}

func main() {
	command := lintcmd.NewCommand("lint")
	command.ParseFlags(os.Args[1:])
	command.AddAnalyzers(simple.Analyzers...)
	command.AddAnalyzers(staticcheck.Analyzers...)
	command.AddAnalyzers(stylecheck.Analyzers...)
	command.AddAnalyzers(unused.Analyzer)
	for _, analyzer := range vet.Suite {
		if !slices.Contains(omitted, analyzer) {
			command.AddBareAnalyzers(analyzer)
		}
	}
	command.Run()
}
