package mitigation

import (
	"errors"
	"fmt"
)

// ErrOption says that the option mitigations= has an unknown value.
var ErrOption = errors.New("unknown value of the mitigations option")

// Option is the value of the image's option mitigations=.
type Option string

// The values of Option.
const (
	Auto Option = "auto" // what the processor needs
	Off  Option = "off"
	All  Option = "all" // whatever the processor can execute
	// NoBarrier is Auto without what costs more than all the rest of an exit.
	NoBarrier Option = "no-barrier"
)

// ParseOption reads an option's value; "" stands for Auto.
func ParseOption(s string) (Option, error) {
	switch o := Option(s); o {
	case "":
		return Auto, nil
	case Auto, Off, All, NoBarrier:
		return o, nil
	}
	return "", fmt.Errorf("mitigations=%q, want auto, no-barrier, off or all: %w", s, ErrOption)
}

// Wants reports whether the option turns a mitigation on that the processor needs
// and can execute, or not.
func (o Option) Wants(needed, possible bool) bool {
	return possible && (o == All || o != Off && needed)
}
