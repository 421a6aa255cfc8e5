package virtio

// Bits of the ISR status, which counts only without MSI-X.
const (
	isrQueue  = 1
	isrConfig = 2
)

// interrupt signals used buffers to the driver, by MSI-X or by the pin.
func (d *Device) interrupt(vector int) {
	if d.function.MSIX() {
		d.function.Signal(vector) // noVector does not exist
		return
	}
	d.raise(isrQueue)
}

// configInterrupt signals a change of configuration or status to the driver.
func (d *Device) configInterrupt() {
	if !d.function.MSIX() {
		d.raise(isrConfig)
		return
	}
	d.function.Signal(int(d.vector.Load()))
}

// raise asserts the interrupt pin.
func (d *Device) raise(bit uint8) {
	d.isrMu.Lock()
	defer d.isrMu.Unlock()
	d.isr |= bit
	d.function.SetINTx(true)
}

// acknowledge reads the ISR status, which clears it and drops the pin.
func (d *Device) acknowledge() uint8 {
	d.isrMu.Lock()
	defer d.isrMu.Unlock()
	v := d.isr
	d.isr = 0
	d.function.SetINTx(false)
	return v
}
