package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"ringo/internal/certfile"
	"ringo/internal/limits"
)

// readFile reads a file of up to most bytes.
func readFile(ctx context.Context, name string, most int64) ([]byte, error) {
	return interruptible(ctx, func() ([]byte, error) { return limits.ReadFile(name, most) })
}

// readInput is readFile that takes - for the standard input.
func readInput(cmd *cobra.Command, name string, most int64) ([]byte, error) {
	if name != "-" {
		return readFile(cmd.Context(), name, most)
	}
	in := cmd.InOrStdin()
	data, err := interruptible(cmd.Context(), func() ([]byte, error) { return limits.ReadAll(in, 0, most) })
	if err != nil {
		return nil, fmt.Errorf("standard input: %w", err)
	}
	return data, nil
}

// readCertificates reads the file of a flag such as --ca, and returns its certificates as PEM.
func readCertificates(cmd *cobra.Command, flag, name string) (string, error) {
	file, err := readInput(cmd, name, limits.MiB)
	if err != nil {
		return "", err
	}
	text, err := certfile.Read(file)
	if err != nil {
		return "", fmt.Errorf("--%s: %s: %w", flag, name, err)
	}
	return text, nil
}

// interruptible returns when ctx ends, even if read is blocked on a terminal or a pipe. Nothing can
// cancel such a read on every OS, so it ends with the process.
func interruptible(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	var data []byte
	done := make(chan error, 1)
	go func() {
		var err error
		data, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return data, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// openImage opens a file that needs random access or a known length. It refuses a pipe, whose
// opening would wait for a writer.
func openImage(name string) (*os.File, error) {
	if info, err := os.Stat(name); err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		return nil, fmt.Errorf("%s is a pipe; save its content in a file first", name)
	}
	return os.Open(name)
}

// readBundleMember reads a file that goes into a bundle.
func readBundleMember(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return limits.ReadFile(name, limits.BundleStream)
	}
	return limits.ReadFile(name, limits.BundleMember)
}

// cancelableFile fails its reads once ctx has ended, which stops any parser that works on it.
type cancelableFile struct {
	ctx  context.Context
	file *os.File
}

func (f cancelableFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.file.ReadAt(p, off)
}
