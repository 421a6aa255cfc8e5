package migrate

import (
	"fmt"

	"ringo/internal/limits"
	"ringo/internal/yamltext"
	"ringo/memory/budget"
)

// Estimates of the host memory of a connection to a destination, in bytes.
const (
	contentCost   = maxMessage + maxChunk // a contentReader
	openingCopies = 4                     // of a first message, while it is decoded
	valueCost     = 1 << 10               // a value of the VM's definition, while it is parsed
	rangeCopies   = 3                     // of the ranges of post-copy, while their list grows
)

func noMemory(what string) error {
	return fmt.Errorf("%w: the destination has none left for %s", budget.ErrExceeded, what)
}

// charge takes host memory until the connection ends.
func (l *stream) charge(bytes int, what string) error {
	if !l.heap.Take(uint64(bytes)) {
		return noMemory(what)
	}
	return nil
}

// chargeDefinition charges the parsing of a definition. An ordinary one is covered by the connection's
// request, so that the precheck of a full node still names all obstacles.
func (l *stream) chargeDefinition(text string) error {
	const ordinary = 256 // values
	values := min(yamltext.Count([]byte(text), limits.DefinitionValues), limits.DefinitionValues)
	if values <= ordinary {
		return nil
	}
	return l.charge(values*valueCost, "the VM's definition")
}
