//go:build !linux && !darwin && !freebsd

package client

import "io"

// withHoles leaves a file as it is: without SEEK_DATA, holes are read and found to be zeroes.
func withHoles(file io.ReaderAt) io.ReaderAt { return file }
