package rfb

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"fmt"
	"io"
	"sync"
)

// Client is a viewer for this package's server, without a password. One goroutine may call
// Update and use the Picture; any may send input.
type Client struct {
	Name    string
	Picture Picture

	in         *bufio.Reader
	compressed bytes.Buffer
	tiles      *tileDecoder // made on first use

	mu  sync.Mutex // keeps messages whole
	out io.Writer
}

// maxName bounds the name of a desktop.
const maxName = 1024

// NewClient does the handshake.
func NewClient(conn io.ReadWriter) (*Client, error) {
	for _, step := range []struct{ send, expect string }{
		{"", version}, {version, string([]byte{1, securityNone})}, {string([]byte{securityNone}), "\x00\x00\x00\x00"},
	} {
		got := make([]byte, len(step.expect))
		if err := exchange(conn, []byte(step.send), got); err != nil {
			return nil, err
		}
		if string(got) != step.expect {
			return nil, fmt.Errorf("%w: found %q in the handshake, expected %q", ErrProtocol, got, step.expect)
		}
	}
	var init [4 + pixelFormatSize + 4]byte
	if err := exchange(conn, []byte{1}, init[:]); err != nil {
		return nil, err
	}
	n := be.Uint32(init[4+pixelFormatSize:])
	if n > maxName {
		return nil, fmt.Errorf("%w: found a name of %d bytes, expected at most %d", ErrProtocol, n, maxName)
	}
	name := make([]byte, n)
	if _, err := io.ReadFull(conn, name); err != nil {
		return nil, err
	}
	c := &Client{Name: string(name), in: bufio.NewReader(conn), out: conn}
	if err := c.resize(int(be.Uint16(init[:])), int(be.Uint16(init[2:]))); err != nil {
		return nil, err
	}
	p := append(nativeFormat.append([]byte{setPixelFormat, 0, 0, 0}), setEncodings, 0, 0, 3)
	for _, e := range []int32{encodingZRLE, encodingDesktopSize, encodingExtendedKey} {
		p = be.AppendUint32(p, uint32(e))
	}
	return c, c.send(p)
}

func (c *Client) resize(width, height int) error {
	if width > MaxWidth || height > MaxHeight {
		return fmt.Errorf("%w: found a screen of %dx%d, expected at most %dx%d", ErrProtocol, width, height, MaxWidth, MaxHeight)
	}
	c.Picture.Resize(width, height)
	return nil
}

func (c *Client) send(p []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, err := c.out.Write(p)
	return err
}

// Update waits until the screen has changed, or with all not at all, and brings the Picture up to date.
func (c *Client) Update(all bool) error {
	for {
		request := rect{0, 0, c.Picture.width, c.Picture.height}.append([]byte{updateRequest, flag(!all)})
		if err := c.send(request); err != nil {
			return err
		}
		if resized, err := c.readUpdate(); err != nil || !resized {
			return err
		}
	}
}

func (c *Client) readUpdate() (resized bool, err error) {
	var p [12]byte
	if _, err := io.ReadFull(c.in, p[:4]); err != nil {
		return false, err
	}
	if p[0] != framebufferUpdate {
		return false, fmt.Errorf("%w: found a message of type %d, expected an update", ErrProtocol, p[0])
	}
	for n := be.Uint16(p[2:]); n > 0 && err == nil; n-- {
		if _, err := io.ReadFull(c.in, p[:]); err != nil {
			return false, err
		}
		switch area, encoding := parseRect(p[:]), int32(be.Uint32(p[8:])); encoding {
		case encodingExtendedKey:
		case encodingDesktopSize:
			resized, err = true, c.resize(area.width, area.height)
		case encodingZRLE:
			err = c.readZRLE(area)
		default:
			err = fmt.Errorf("%w: found encoding %d, expected ZRLE", ErrProtocol, encoding)
		}
	}
	return resized, err
}

func (c *Client) readZRLE(area rect) error {
	var p [4]byte
	if _, err := io.ReadFull(c.in, p[:]); err != nil {
		return err
	}
	n := int64(be.Uint32(p[:]))
	if area.x+area.width > c.Picture.width || area.y+area.height > c.Picture.height || n+int64(c.compressed.Len()) > 2*MaxWidth*MaxHeight*PixelSize {
		return fmt.Errorf("%w: a rectangle %v of %d bytes is too large", ErrProtocol, area, n)
	}
	if _, err := io.CopyN(&c.compressed, c.in, n); err != nil {
		return err
	}
	if c.tiles == nil {
		z, err := zlib.NewReader(&c.compressed)
		if err != nil {
			return err
		}
		c.tiles = &tileDecoder{r: bufio.NewReader(z)}
	}
	var pixels [zrleTile * zrleTile]uint32
	for y := 0; y < area.height; y += zrleTile {
		for x := 0; x < area.width; x += zrleTile {
			width := min(zrleTile, area.width-x)
			tile := pixels[:width*min(zrleTile, area.height-y)]
			if err := c.tiles.decode(tile, width); err != nil {
				return err
			}
			for i, rgb := range tile {
				c.Picture.Set(area.x+x+i%width, area.y+y+i/width, rgb)
			}
		}
	}
	return nil
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// Key presses or releases a key, by its scan code as Input takes it.
func (c *Client) Key(code uint16, down bool) error {
	keycode := byte(code)
	switch {
	case code == pause:
		keycode = keycodePause
	case code&extended != 0:
		keycode |= keycodeExtended
	}
	return c.send([]byte{qemuMessage, qemuKeyEvent, 0, flag(down), 0, 0, 0, 0, 0, 0, 0, keycode})
}

// Keysym presses or releases the key that has an X11 keysym on a US keyboard.
func (c *Client) Keysym(keysym uint32, down bool) error {
	return c.send(be.AppendUint32([]byte{keyEvent, flag(down), 0, 0}, keysym))
}

// Pointer moves the pointer to a pixel, with buttons and a wheel as Input takes them.
func (c *Client) Pointer(x, y int, buttons uint8, wheel int) error {
	mask, step := swapButtons(buttons), byte(maskWheelUp)
	if wheel < 0 {
		step, wheel = maskWheelDown, -wheel
	}
	var p []byte
	for range wheel {
		p = append16(append(p, pointerEvent, mask|step), x, y)
		p = append16(append(p, pointerEvent, mask), x, y)
	}
	if p == nil {
		p = append16([]byte{pointerEvent, mask}, x, y)
	}
	return c.send(p)
}
