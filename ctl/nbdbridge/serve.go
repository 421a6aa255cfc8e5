package nbdbridge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/nbd"
	"ringo/internal/wait"
)

const (
	// connections is how many requests for data a node gets at once.
	connections = 16
	// keepAliveTime is well below the two minutes after which a node closes what nobody uses.
	keepAliveTime = 30 * time.Second
	// cleanUpTime limits the requests that follow an interrupt.
	cleanUpTime = time.Minute
	// programPatience is how long an interrupted program has before it is killed.
	programPatience = 10 * time.Second
	// maxNotes is how many failed requests and refused clients are printed.
	maxNotes = 20
)

// Session says where the disks are served, and for how long.
type Session struct {
	// Socket is the path of the Unix socket. It may be empty if there is a Program.
	Socket string
	// Program is a command line. The session ends with it, or without one when its context does.
	Program []string
	// Stdin is the program's standard input. Stderr gets both its outputs.
	Stdin  io.Reader
	Stderr io.Writer
	// Note prints a remark.
	Note func(format string, args ...any)
	// Print prints the description of what is served: after the program has succeeded, or without one as soon as clients
	// can connect.
	Print func(description any) error
}

// endpoint is the socket of a session, and a private folder for its files.
type endpoint struct {
	*Session
	folder   string
	socket   string // absolute, since the program may change its directory
	listener net.Listener

	mu       sync.Mutex // guards the fields below, and the calls of Note
	notes    int
	failures int
	failure  error // the first
}

// open makes the socket. That comes before any request, so that a bad path costs no snapshot.
func (s *Session) open(ctx context.Context) (_ *endpoint, err error) {
	e := &endpoint{Session: s}
	if e.folder, err = os.MkdirTemp("", "ringo-nbd"); err != nil {
		return nil, err
	}
	if e.socket, err = filepath.Abs(cmp.Or(s.Socket, filepath.Join(e.folder, "socket"))); err == nil {
		e.listener, err = listen(ctx, e.socket)
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(e.folder))
	}
	return e, nil
}

func (e *endpoint) close() {
	_ = e.listener.Close() // the server may have done that
	if err := os.RemoveAll(e.folder); err != nil {
		e.Note("%v", err)
	}
}

// serve offers some exports until the session ends. touch keeps them open on the node.
//
// A request that has failed fails the session, since a program may overlook that and exit with 0.
func (e *endpoint) serve(ctx context.Context, exports []*nbd.Export, description any, touch func(context.Context) error) error {
	// The server outlives an interrupt until the program has ended, which may still want to flush.
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	var running sync.WaitGroup
	var broken, lost error
	server := &nbd.Server{Exports: exports, Failed: e.failed, Refused: e.refused}
	running.Go(func() {
		defer abort()
		broken = server.Serve(serving, e.listener)
	})
	running.Go(func() {
		defer abort()
		lost = keepAlive(serving, touch)
	})
	err := e.await(ctx, description, uriOf(e.socket, exports[0].Name))
	stop()
	running.Wait()
	if e.failures > 0 {
		err = errors.Join(err, fmt.Errorf("%d of the NBD requests have failed, the first: %w", e.failures, e.failure))
	}
	return cmp.Or(broken, lost, err)
}

// keepAlive calls touch now and then until ctx ends. It fails once the node refuses that for good. An outage may pass.
func keepAlive(ctx context.Context, touch func(context.Context) error) error {
	for wait.Sleep(ctx, keepAliveTime) {
		if refused, ok := errors.AsType[*v1.Error](touch(ctx)); ok {
			switch refused.Status {
			case http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden:
				return refused
			}
		}
	}
	return nil
}

// await runs the program. Without one it waits for the end of ctx.
func (e *endpoint) await(ctx context.Context, description any, uri string) error {
	if len(e.Program) == 0 {
		if err := e.Print(description); err != nil {
			return err
		}
		e.note("serving on %s; Ctrl-C ends that", e.socket)
		<-ctx.Done()
		return nil
	}
	text, err := json.MarshalIndent(description, "", "  ")
	if err != nil {
		return err
	}
	file := filepath.Join(e.folder, "description.json") // not in the environment: it may have a TPM's secrets
	if err := os.WriteFile(file, append(text, '\n'), 0o600); err != nil {
		return err
	}
	program := exec.CommandContext(ctx, e.Program[0], e.Program[1:]...)
	program.Env = append(os.Environ(), "RINGO_NBD_SOCKET="+e.socket, "RINGO_NBD_URI="+uri, "RINGO_NBD_JSON="+file)
	program.Stdin = e.Stdin
	program.Stdout = e.programOutput()
	program.Stderr = program.Stdout
	program.Cancel = func() error { return program.Process.Signal(os.Interrupt) }
	program.WaitDelay = programPatience
	err = program.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return cli.ProgramError{Code: int64(exit.ExitCode()), Text: fmt.Sprintf("%s has failed: %v", e.Program[0], exit)}
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s was interrupted", e.Program[0])
	}
	return err
}

// programOutput returns the writer for the program. A file is passed on as it is, so that the program sees a terminal.
func (e *endpoint) programOutput() io.Writer {
	if f, ok := e.Stderr.(*os.File); ok {
		return f
	}
	return sharedOutput{e}
}

// sharedOutput keeps the program's writes apart from the notes.
type sharedOutput struct{ *endpoint }

func (o sharedOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.Stderr.Write(p)
}

func (e *endpoint) failed(err error) {
	e.note("%s", cli.OneLine(err.Error()))
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failures++
	e.failure = cmp.Or(e.failure, err)
}

func (e *endpoint) refused(err error) { e.note("a client was disconnected: %v", err) }

func (e *endpoint) note(format string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.notes++
	switch {
	case e.notes <= maxNotes:
		e.Note(format, args...)
	case e.notes == maxNotes+1:
		e.Note("further errors are not shown")
	}
}

// afterInterrupt returns a context for the clean-up, which an interrupt must not skip.
func afterInterrupt(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), cleanUpTime)
}
