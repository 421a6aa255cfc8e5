package hv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/devices"
)

// deviceList is a board's devices in the order of their start and of their saved state.
type deviceList []devices.Device

// start powers the devices on.
func (l deviceList) start() error {
	for _, d := range l {
		if err := d.Start(); err != nil {
			return fmt.Errorf("device %s: %w", d.Name(), err)
		}
	}
	return nil
}

// pause pauses all devices or none. The VM's clock is stopped already.
func (l deviceList) pause(ctx context.Context) error {
	for i, d := range l {
		if err := d.Pause(ctx); err != nil {
			for _, r := range l[:i+1] {
				err = errors.Join(err, r.Resume())
			}
			return fmt.Errorf("device %s: %w", d.Name(), err)
		}
	}
	return nil
}

// stop pauses all devices before a power-off or reset. It continues past a device that
// fails to pause.
func (l deviceList) stop(ctx context.Context) error {
	var errs []error
	for _, d := range l {
		if err := d.Pause(ctx); err != nil {
			errs = append(errs, fmt.Errorf("device %s: %w", d.Name(), err))
		}
	}
	return errors.Join(errs...)
}

// activate lets the devices of a restored board take over their backends, all or none.
func (l deviceList) activate(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var done []devices.Device
	for _, d := range l {
		if err := d.Activate(ctx); err != nil {
			for _, u := range done {
				err = errors.Join(err, u.Deactivate(ctx))
			}
			return fmt.Errorf("device %s: %w", d.Name(), err)
		}
		done = append(done, d)
	}
	return nil
}
