package main

import (
	_ "embed"
	"fmt"
	"strings"
)

//go:embed harmless.txt
var harmlessText string

// parseHarmless returns the names in a list of harmless survivors. Each paragraph is a reason, in lines that
// begin with #, and the mutants to which it applies.
func parseHarmless(text string) (map[string]bool, error) {
	names, explained := map[string]bool{}, false
	for i, line := range strings.Split(text, "\n") {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
			explained = line != ""
		case !explained:
			return nil, fmt.Errorf("harmless.txt:%d: no reason precedes this mutant", i+1)
		default:
			names[line] = true
		}
	}
	return names, nil
}
