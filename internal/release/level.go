package release

import (
	"fmt"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// Level is the release whose formats and features a node or a cluster uses. An
// update does not change the level, so that the update can be rolled back. Only
// a finalization raises it. 0 means no level.
type Level int

// The levels.
const (
	Level01 Level = iota + 1
	Level02
	Level03
	Level04
	Level05

	// Newest is the level of release Number. A new installation starts with it.
	Newest = Level05
)

// String returns the number of the release.
func (l Level) String() string { return fmt.Sprintf("0.%d", int(l)) }

// ParseLevel is the reverse of String. It returns 0 for any other text.
func ParseLevel(text string) (l Level) {
	_, _ = fmt.Sscanf(text, "0.%d", &l)
	return l
}

// ErrNotFinal is the error for a feature that needs a higher level.
var ErrNotFinal = errcode.EarlierVersion.Suggest("the upgrade is not final", remedy.Finalize)

// Require fails with ErrNotFinal if l is below the level that a feature needs. what names the feature.
func (l Level) Require(needed Level, what string) error {
	if l >= needed {
		return nil
	}
	return fmt.Errorf("%s is new in release %v, and %w: release %v could not go on with it", what, needed, ErrNotFinal, l)
}
