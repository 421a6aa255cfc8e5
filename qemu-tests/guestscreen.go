package qemutests

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"time"

	"ringo/frontend/rfb"
)

// KeyEnter is the keysym of that key, for typeOnScreen.
const KeyEnter = "\uFF0D"

// screenshot takes a picture of a VM's screen, and keeps it as CASE-NAME.png beside the logs.
func (n *Managed) screenshot(ctx context.Context, vm, name string) (image.Image, error) {
	file, err := n.VMs().Screenshot(ctx, vm)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(n.Folder, n.Machine.Name+"-"+name+".png"), file, 0o644); err != nil {
		return nil, err
	}
	return png.Decode(bytes.NewReader(file))
}

// AwaitScreen takes screenshots until one passes the check.
func (n *Managed) AwaitScreen(ctx context.Context, vm, name string, check func(image.Image) error) error {
	for {
		picture, err := n.screenshot(ctx, vm, name)
		if err == nil {
			err = check(picture)
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the screen of %s does not show %s: %w", vm, name, err)
		case <-time.After(2 * time.Second):
		}
	}
}

// WithScreen runs f with a viewer of a VM's screen. When it returns, the node has f's input.
func (n *Managed) WithScreen(ctx context.Context, vm string, f func(*rfb.Client) error) error {
	conn, err := n.Screen(ctx, vm, false)
	if err != nil {
		return err
	}
	defer conn.Close()
	viewer, err := rfb.NewClient(conn)
	if err == nil {
		err = f(viewer)
	}
	if err == nil {
		err = viewer.Update(true)
	}
	return err
}

// TypeOnScreen types up to 256 characters, all that a VM queues, on its US keyboard. Each is a
// keysym: ASCII, keyEnter, or for example \uFF09 for Tab and \uFF54 for the down arrow.
func (n *Managed) TypeOnScreen(ctx context.Context, vm, text string) error {
	return n.WithScreen(ctx, vm, func(viewer *rfb.Client) error {
		for _, keysym := range text {
			for _, down := range []bool{true, false} {
				if err := viewer.Keysym(uint32(keysym), down); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// Share is the part of a picture, from 0 to 1, that has the colour 0xRRGGBB. The lowest bits
// do not count, since GRUB's blending rounds down.
func Share(picture image.Image, rgb uint32) float64 {
	size, n := picture.Bounds().Size(), 0
	for i := range size.X * size.Y {
		if r, g, b, _ := picture.At(i%size.X, i/size.X).RGBA(); (r>>8<<16|g>>8<<8|b>>8)&0xFEFEFE == rgb&0xFEFEFE {
			n++
		}
	}
	return float64(n) / float64(size.X*size.Y)
}
