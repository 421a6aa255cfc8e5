package screen

import (
	"bufio"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"ringo/frontend/rfb"
)

// WritePNG writes a frame line by line. Package image/png would need all of it in memory to be fast.
func WritePNG(w io.Writer, f rfb.Frame) error {
	const depth, trueColour, filterSub = 8, 2, 1
	width, height := f.Size()
	if _, err := io.WriteString(w, "\x89PNG\r\n\x1A\n"); err != nil {
		return err
	}
	header := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(width)), uint32(height))
	if _, err := (chunks{w, "IHDR"}).Write(append(header, depth, trueColour, 0, 0, 0)); err != nil {
		return err
	}
	data := bufio.NewWriterSize(chunks{w, "IDAT"}, 32<<10)
	z, _ := zlib.NewWriterLevel(data, zlib.BestSpeed) // the level exists
	pixels, line := make([]byte, (1+width)*rfb.PixelSize), make([]byte, 0, 1+3*width)
	for y := range height {
		f.Read(pixels[rfb.PixelSize:], 0, y) // after a black one
		line = append(line[:0], filterSub)
		for left := pixels; len(left) > rfb.PixelSize; left = left[rfb.PixelSize:] {
			p := left[rfb.PixelSize:]
			line = append(line, p[2]-left[2], p[1]-left[1], p[0]-left[0])
		}
		if _, err := z.Write(line); err != nil {
			return err
		}
	}
	if err := errors.Join(z.Close(), data.Flush()); err != nil {
		return err
	}
	_, err := chunks{w, "IEND"}.Write(nil)
	return err
}

// chunks makes a chunk of each write.
type chunks struct {
	w    io.Writer
	kind string
}

func (c chunks) Write(p []byte) (int, error) {
	head := append(binary.BigEndian.AppendUint32(nil, uint32(len(p))), c.kind...)
	sum := crc32.Update(crc32.ChecksumIEEE(head[4:]), crc32.IEEETable, p)
	for _, part := range [][]byte{head, p, binary.BigEndian.AppendUint32(nil, sum)} {
		if _, err := c.w.Write(part); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}
