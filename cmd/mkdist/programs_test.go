package main

import (
	"os"
	"os/exec"
	"testing"

	"ringo/testkit/tier"
)

// TestSystems builds ringoctl for a system that has little of what Linux has. The others
// are built by "make dist" alone, for their time.
func TestSystems(t *testing.T) {
	tier.Long(t)
	c := exec.Command("go", "build", "-o", os.DevNull, "../ringoctl")
	c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=windows", "GOARCH=amd64")
	if text, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
}
