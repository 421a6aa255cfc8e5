package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"ringo/hv"
	"ringo/hv/ft"
	"ringo/hv/migrate"
)

// protect connects two VMs through the two ends of a cable, and returns when
// the first checkpoint is acknowledged. ended is called with the result of each
// side.
func protect(primary, secondary *hv.VM, near, far io.ReadWriteCloser, o ft.Options, ended func(error)) (*ft.Sender, error) {
	go func() {
		_, _, err := follow(secondary, far, o)
		ended(fmt.Errorf("secondary: %w", err))
	}()
	p, err := primary.Protect()
	if err == nil {
		err = migrate.Seed(context.Background(), near, migrate.Hello{ID: "one"}, p, migrate.Options{})
	}
	if err != nil {
		return nil, err
	}
	s, result := ft.NewSender(p, o), make(chan error, 1)
	go func() {
		err := fmt.Errorf("primary: %w", s.Run(context.Background(), near))
		result <- err
		ended(err)
	}()
	select {
	case <-s.Protected():
	case err = <-result:
	}
	return s, err
}

// follow makes a VM a secondary, until its stream ends.
func follow(vm *hv.VM, conn io.ReadWriteCloser, o ft.Options) (*hv.MigrationDestination, *ft.Receiver, error) {
	h := &secondaryHost{vm: vm, options: o}
	err := (&migrate.Destination{Host: h}).Serve(conn)
	return h.arrival, h.receiver, errors.Join(err, h.result)
}

type secondaryHost struct {
	taker
	options  ft.Options
	arrival  *hv.MigrationDestination
	receiver *ft.Receiver
	result   error
}

func (h *secondaryHost) Follow(_ *migrate.Hello, vm migrate.Incoming, conn io.ReadWriteCloser) bool {
	standby := vm.(incomingVM)
	h.arrival = standby.MigrationDestination
	h.receiver = ft.NewReceiver(standby, h.options)
	h.result = h.receiver.Run(context.Background(), conn)
	return true
}

type duplex struct {
	io.Reader
	io.Writer
	io.Closer
}

// checkpointRecording carries a primary's stream to a secondary in another emulator. QEMU and Bochs cannot
// be a live pair, because their clocks run at very different rates.
type checkpointRecording struct {
	stream bytes.Buffer
	sender *ft.Sender
	ended  chan error
}

// Write records each chunk with its length, so that a replay cannot read ahead
// into the protocol's next phase.
func (r *checkpointRecording) Write(p []byte) (int, error) {
	r.stream.Write(binary.LittleEndian.AppendUint64(nil, uint64(len(p))))
	return r.stream.Write(p)
}

type replay struct{ piece io.LimitedReader }

func (r *replay) Read(p []byte) (int, error) {
	if r.piece.N == 0 {
		if err := binary.Read(r.piece.R, binary.LittleEndian, &r.piece.N); err != nil {
			return 0, err
		}
	}
	return r.piece.Read(p)
}

// recordCheckpoints starts to record the checkpoints of a running VM. secondary
// serves only to acknowledge them.
func recordCheckpoints(primary, secondary *hv.VM) (*checkpointRecording, error) {
	near, far, err := newCable()
	if err := errors.Join(err, primary.Pause(context.Background())); err != nil { // otherwise the guest would end during the pre-copy
		return nil, err
	}
	r := &checkpointRecording{ended: make(chan error, 2)}
	r.sender, err = protect(primary, secondary, near, duplex{io.TeeReader(far, r), far, far}, ft.Options{Timeout: travelTime}, func(err error) { r.ended <- err })
	return r, errors.Join(err, primary.Resume())
}

// finish freezes the VM with a last checkpoint.
func (r *checkpointRecording) finish() error {
	err := r.sender.Switchover(context.Background())
	fmt.Printf("  %d checkpoints; %v; %v\n", r.sender.Stats().Checkpoints, <-r.ended, <-r.ended)
	return err
}

func (r *checkpointRecording) save(w io.Writer) error {
	_, err := r.stream.WriteTo(w)
	return err
}

// replayCheckpoints leaves a VM paused at the last checkpoint of a recording.
func replayCheckpoints(vm *hv.VM, stream io.Reader) error {
	arrival, receiver, err := follow(vm, duplex{&replay{io.LimitedReader{R: stream}}, io.Discard, io.NopCloser(nil)}, ft.Options{Timeout: travelTime})
	if !errors.Is(err, ft.ErrSwitchover) {
		return err
	}
	if _, err := receiver.Load(); err != nil {
		return err
	}
	return arrival.Activate(false)
}
