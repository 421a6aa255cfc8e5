// Mkplanted writes an overlay for "go build", with which each package of the image can be made to panic.
//
//	mkplanted -o build/planted ./cmd/ringo
//
// That image has these further routes. Each takes effect a moment after its answer.
//
//	GET    /v1/planted                      lists the packages
//	POST   /v1/planted?package=PATH         a new goroutine panics in one
//	GET    /v1/planted-locks                lists the packages that take locks
//	POST   /v1/planted-locks?package=PATH   the next goroutine that takes a lock in one panics while it holds that
//	DELETE /v1/planted-locks?package=PATH   calls that off, and answers true if no goroutine has panicked
//
// It also has two boot options, with which an emulator can hold large guests:
//
//	GOPLANTED=uncleared     of a frame of 2 MiB only the first page is cleared
//	GOPLANTED=small-pages   guests get frames of 4 KiB only
//
// The emulated cases live-planted and live-planted-locks use it, and so does the benchmark of live restarts.
package main
