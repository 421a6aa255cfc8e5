package asm

// The instructions of AMD-V. Those with a VMCB take its address from RAX.

// Vmrun enters a guest.
func (a *Asm) Vmrun() { a.Raw(0x0F, 0x01, 0xD8) }

// Vmload loads the registers that Vmrun does not.
func (a *Asm) Vmload() { a.Raw(0x0F, 0x01, 0xDA) }

// Vmsave stores them.
func (a *Asm) Vmsave() { a.Raw(0x0F, 0x01, 0xDB) }

// Stgi sets the global interrupt flag.
func (a *Asm) Stgi() { a.Raw(0x0F, 0x01, 0xDC) }

// Clgi clears it.
func (a *Asm) Clgi() { a.Raw(0x0F, 0x01, 0xDD) }
