package panics

import (
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
)

// Each list has import paths, which include the packages below them.
var (
	// Management has Ringo's packages whose panics are contained. testkit/archtest holds them to the rules for that.
	Management = []string{"ringo/control", "ringo/frontend", "ringo/node/ups", "ringo/storage/smb"}
	// clients has the libraries that start goroutines for management alone.
	clients = []string{
		"net/http", "github.com/coder/websocket", "github.com/go-ldap", "github.com/minio", "github.com/pkg/sftp", "golang.org/x/crypto/ssh",
	}
	// neutral has Ringo's packages that keep no state for VMs. Like libraries, they belong to whoever calls them.
	neutral = []string{"ringo/api", "ringo/config", "ringo/internal", "ringo/node/health", "ringo/node/log"}
)

const (
	// boundary is the function at which the unwinding of a contained panic ends.
	boundary = "ringo/internal/panics.Try"
	own      = "ringo/internal/panics"
)

// unwound returns the calling goroutine's frames up to the nearest Try, the innermost first. Deferred functions run on top
// of a panic's frames, so those are among them.
func unwound() (all []runtime.Frame) {
	callers := make([]uintptr, 64)
	n := runtime.Callers(0, callers)
	for n == len(callers) {
		callers = make([]uintptr, 4*n)
		n = runtime.Callers(0, callers)
	}
	frames := runtime.CallersFrames(callers[:n])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if f.Function == boundary {
			break
		}
		all = append(all, f)
	}
	return all
}

// onlyManagement reports whether there are frames of management, and none of the rest of Ringo.
func onlyManagement(frames []runtime.Frame) (found bool) {
	for _, f := range frames {
		switch {
		case isIn(f, Management...), isIn(f, clients...):
			found = true
		case isIn(f, "ringo") && !isIn(f, neutral...):
			return false
		}
	}
	return found
}

// isIn reports whether a frame's function is in one of the packages, or below it.
func isIn(f runtime.Frame, packages ...string) bool {
	return slices.ContainsFunc(packages, func(p string) bool {
		rest, ok := strings.CutPrefix(f.Function, p)
		return ok && (strings.HasPrefix(rest, "/") || strings.HasPrefix(rest, "."))
	})
}

// fromPanic leaves out the frames of the deferred functions that run on top of the earliest panic.
func fromPanic(frames []runtime.Frame) []runtime.Frame {
	for i, f := range slices.Backward(frames) {
		if f.Function == "runtime.gopanic" {
			return frames[i:]
		}
	}
	return frames
}

// placeOf names the frame in which the earliest panic began, or the caller of the runtime's function that has raised it.
func placeOf(frames []runtime.Frame) string {
	for _, f := range fromPanic(frames) {
		if !isIn(f, "runtime", "internal", "sync", own) {
			return fmt.Sprintf("%s (%s:%d)", f.Function, path.Base(f.File), f.Line)
		}
	}
	return "the runtime"
}
