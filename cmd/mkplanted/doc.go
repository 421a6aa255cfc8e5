// Mkplanted writes an overlay for "go build", with which each package of the image can be made to panic.
//
//	mkplanted -o build/planted ./cmd/ringo
//
// In that image, GET /v1/planted lists the packages. POST /v1/planted?package=PATH has a new goroutine panic in one.
// The emulated case live-planted uses it.
package main
