package tier

import "os"

// Quick reports whether "make test" runs the test.
func Quick() bool { return os.Getenv("RINGO_QUICK") == "1" && !Soak() }

// Soak reports whether "make soak" runs the test.
func Soak() bool { return os.Getenv("RINGO_SOAK") != "" }

// Pick returns the value for the current tier, such as a number of seeds or rounds.
func Pick[T any](quick, all, soak T) T {
	switch {
	case Soak():
		return soak
	case Quick():
		return quick
	}
	return all
}

// Skipper is the part of testing.TB that this package needs.
type Skipper interface {
	Helper()
	Skip(args ...any)
}

// Long skips the test in "make test".
func Long(t Skipper) {
	t.Helper()
	if Quick() {
		t.Skip(`"make test-all" runs it`)
	}
}

// SoakOnly skips the test unless "make soak" runs it.
func SoakOnly(t Skipper) {
	t.Helper()
	if !Soak() {
		t.Skip(`"make soak" runs it, which sets RINGO_SOAK`)
	}
}
