package sharetest

// ISO returns a file of 2048-byte blocks that passes for an ISO image. Each block except the volume descriptor begins
// with the label.
func ISO(label string, blocks int) []byte {
	data := make([]byte, blocks*2048)
	for i := range blocks {
		text := label
		if i == 16 {
			text = "\x00CD001"
		}
		copy(data[i*2048:], text)
	}
	return data
}
