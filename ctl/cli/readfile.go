package cli

import (
	"context"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"ringo/internal/certfile"
	"ringo/internal/limits"
)

// ReadFile reads a file of up to most bytes.
func ReadFile(ctx context.Context, name string, most int64) ([]byte, error) {
	return Interruptible(ctx, func() ([]byte, error) { return limits.ReadFile(name, most) })
}

// ReadInput reads a file of up to most bytes, or the standard input if name is
// "-".
func ReadInput(cmd *cobra.Command, name string, most int64) ([]byte, error) {
	if name != "-" {
		return ReadFile(cmd.Context(), name, most)
	}
	in := cmd.InOrStdin()
	data, err := Interruptible(cmd.Context(), func() ([]byte, error) { return limits.ReadAll(in, 0, most) })
	if err != nil {
		return nil, fmt.Errorf("standard input: %w", err)
	}
	return data, nil
}

// ReadCertificates reads the file of a flag such as --ca, and returns its certificates as PEM.
func ReadCertificates(cmd *cobra.Command, flag, name string) (string, error) {
	file, err := ReadInput(cmd, name, limits.MiB)
	if err != nil {
		return "", err
	}
	text, err := certfile.Read(file)
	if err != nil {
		return "", fmt.Errorf("--%s: %s: %w", flag, name, err)
	}
	return text, nil
}

// Interruptible runs read, but returns as soon as ctx ends, even if read is
// blocked on a terminal or a pipe. There is no portable way to cancel such a
// read, so its goroutine lasts until the process exits.
func Interruptible(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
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

// OpenImage opens a file that needs random access or a known length. It refuses a pipe, whose
// opening would wait for a writer.
func OpenImage(name string) (*os.File, error) {
	if info, err := os.Stat(name); err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		return nil, fmt.Errorf("%s is a pipe; save its content in a file first", name)
	}
	return os.Open(name)
}

func ErrFileExists(name string) error { return fmt.Errorf("there is a file %s already", name) }
