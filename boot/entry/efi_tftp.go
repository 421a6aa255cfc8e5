package entry

import (
	. "ringo/x86/asm"
)

// Offsets in the PXE base code protocol, in its mode, and in a DHCP packet.
const (
	pxeTransfer = 0x28
	pxeMode     = 0x68

	modeIPv6       = 3
	modeProxyOffer = 10
	modeReply      = 12
	packetSize     = 1472
	packetAck      = 52 + packetSize
	packetProxy    = packetAck + packetSize
	packetReply    = packetProxy + 2*packetSize

	dhcpServer   = 20
	dhcpFile     = 108
	dhcpFileSize = 128
	dhcpOptions  = 240

	optionPad    = 0
	optionServer = 54
	optionFile   = 67
	optionEnd    = 255

	transferSize = 1
	transferRead = 2
)

// fromTFTP gets the file beside the application from the TFTP server that it came from.
// Without one there, Ringo starts without a bundle.
func (e *efi) fromTFTP() {
	e.Mov(RAX, e.variable(varImage))
	e.boot(bootHandleProtocol, Ptr(RAX, imageDevice), address(At("guid.pxe")), address(e.variable(varFile)))
	e.Jcc(S, "http")
	e.Mov(RAX, e.variable(varFile))
	e.Mov(RAX, Ptr(RAX, pxeMode))
	e.Cmp(Ptr(RAX, modeIPv6).Byte(), Imm(0))
	e.Jcc(NE, "bundle.end")
	e.Lea(RSI, Ptr(RAX, packetReply)) // the answer that named the file
	e.Cmp(Ptr(RAX, modeReply).Byte(), Imm(0))
	e.JccShort(NE, "network.packet")
	e.Lea(RSI, Ptr(RAX, packetProxy))
	e.Cmp(Ptr(RAX, modeProxyOffer).Byte(), Imm(0))
	e.JccShort(NE, "network.packet")
	e.Lea(RSI, Ptr(RAX, packetAck))
	e.Label("network.packet")
	e.bootFile()
	e.besideName("tftp")

	transfer := func(operation int64, to any) {
		e.Mov(R10, e.variable(varFile))
		e.call(Ptr(R10, pxeTransfer), R10, Imm(operation), to, Imm(0), address(e.variable(varSize)), Imm(0),
			address(e.variable(varServer)), address(e.variable(netName)), Imm(0), Imm(0))
	}
	e.Mov(e.variable(varSize), Imm(0))
	transfer(transferSize, Imm(0))
	e.Jcc(S, "bundle.end")
	e.room()
	transfer(transferRead, R15)
	e.Jcc(S, "bundle.fail")
	e.Jmp("bundle.end")
}

// bootFile reads the DHCP packet at RSI as firmware does. It takes the file's name from option 67, where dnsmasq puts
// it, or else from the header. The name is then up to ECX characters at RSI. varServer is the header's next server, or
// else the DHCP server itself (RFC 2131, section 2; RFC 2132, section 9).
func (e *efi) bootFile() {
	e.Mov(EAX, Ptr(RSI, dhcpServer))
	e.Mov(e.variable(varServer), RAX)
	e.Lea(RDX, Ptr(RSI, dhcpOptions))
	e.Lea(R9, Ptr(RSI, packetSize))
	e.Add(RSI, Imm(dhcpFile))
	e.Mov(ECX, Imm(dhcpFileSize))
	e.Label("dhcp.option")
	e.Lea(RDI, Ptr(RDX, 2)) // its value
	e.Cmp(RDI, R9)
	e.JccShort(A, "dhcp.end")
	e.Mov(AL, Ptr(RDX, 0))
	e.Inc(RDX)
	e.Cmp(AL, Imm(optionPad))
	e.JccShort(E, "dhcp.option")
	e.Cmp(AL, Imm(optionEnd))
	e.JccShort(E, "dhcp.end")
	e.Movzx(R8D, Ptr(RDX, 0).Byte())
	e.Lea(RDX, Ptr(RDI, 0).Plus(R8, 1))
	e.Cmp(RDX, R9)
	e.JccShort(A, "dhcp.end")
	e.Cmp(AL, Imm(optionFile))
	e.JccShort(NE, "dhcp.server")
	e.Mov(RSI, RDI)
	e.Mov(ECX, R8D)
	e.Label("dhcp.server")
	e.Cmp(AL, Imm(optionServer))
	e.JccShort(NE, "dhcp.option")
	e.Cmp(e.variable(varServer), Imm(0))
	e.JccShort(NE, "dhcp.option")
	e.Mov(EAX, Ptr(RDI, 0))
	e.Mov(e.variable(varServer), RAX)
	e.JmpShort("dhcp.option")
	e.Label("dhcp.end")
}
