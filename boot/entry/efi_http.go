package entry

import (
	. "ringo/x86/asm"
)

// Offsets in the protocols of HTTP (UEFI specification 2.10, section 29.6 "EFI HTTP
// Protocols"), and nodes of device paths.
const (
	httpCreate    = 0x00 // of the service binding
	httpDestroy   = 0x08 // the same
	httpConfigure = 0x08
	httpRequest   = 0x10
	httpResponse  = 0x20
	httpPoll      = 0x28

	pathNodeIPv4 = 12<<8 | 3
	pathNodeURI  = 24<<8 | 3
	nodeAddress  = 4
	nodeSubnet   = 23

	http11 = 1
	httpOK = 3 // the number that stands for 200

	// What the firmware gives in 30 seconds, looked for each 100 us.
	httpTries = 300_000
	httpURL   = 1024 // bytes of the longest address

	efiHTTPError  = 35 // the low bits of EFI_HTTP_ERROR
	eventTimer    = 1 << 31
	timerRelative = 2
	urlPatience   = 60 * 10_000_000 // a minute
)

// Structures for the firmware. They share the buffer of the later memory map.
const (
	webConfig  = varMap        // version, time limit, family, access point
	webAccess  = varMap + 0x20 // default or not, address, subnet, port
	webToken   = varMap + 0x40 // event, status, message
	webMessage = varMap + 0x60 // request or response, headers, body
	webRequest = varMap + 0x90 // method, URL
	webStatus  = varMap + 0xa0
	webHeaders = varMap + 0xb0
	webHost    = varMap + 0x100
)

// fromHTTP gets the file beside the application from the web server that it came from.
// Without one there, Ringo starts without a bundle.
func (e *efi) fromHTTP() {
	e.Label("http")
	e.Mov(RAX, e.variable(varImage))
	e.boot(bootHandleProtocol, Ptr(RAX, imageDevice), address(At("guid.path")), address(e.variable(varPointer)))
	e.Jcc(S, "bundle.end")
	e.webAddress()
	e.boot(bootLocateDevicePath, address(At("guid.binding")), address(e.variable(varPointer)), address(e.variable(varDevice)))
	e.Jcc(S, "bundle.end")
	e.webConnect("bundle.end")
	e.webGet("bundle.end")
	e.Jcc(E, "http.body")
	e.Jmp("bundle.end")
}

// fromURL gets the file of the URL at RSI, by the first NIC on which its server
// answers. The firmware begins DHCP with the first request, and refuses those that come
// before its end.
func (e *efi) fromURL() {
	e.Label("url")
	e.Call("http.target")
	e.eachHandle("devices", "guid.path", func() { // firmware drives only what it needs to boot
		e.boot(bootConnectController, e.variable(varDevice), Imm(0), Imm(0), Imm(1))
	})
	e.boot(bootLocateProtocol, address(At("guid.binding")), Imm(0), address(e.variable(varPointer)))
	e.Jcc(S, "bundle.offline")
	e.Mov(e.variable(webAccess), Imm(1)) // the card's default address
	e.boot(bootCreateEvent, Imm(eventTimer), Imm(0), Imm(0), Imm(0), address(e.variable(varTimer)))
	e.Jcc(S, "bundle.fail")
	e.boot(bootSetTimer, e.variable(varTimer), Imm(timerRelative), Imm(urlPatience))
	e.Label("url.round")
	// A card on another network can use all the time up, so a whole round follows its end.
	e.boot(bootCheckEvent, e.variable(varTimer))
	e.Setcc(NS, e.variable(varExpired).Byte())
	e.eachHandle("cards", "guid.binding", func() {
		e.webConnect("cards.next")
		e.webGet("url.close")
		e.Jcc(E, "http.body")
		e.web(httpConfigure, Imm(0))
		e.Jmp("bundle.refused")
		e.Label("url.close")
		e.Mov(RAX, e.variable(varRoot))
		e.call(Ptr(RAX, httpDestroy), RAX, e.variable(varDevice))
	})
	e.Cmp(e.variable(varExpired), Imm(0))
	e.Jcc(NE, "bundle.silent")
	e.boot(bootStall, Imm(500_000))
	e.Jmp("url.round")
}

// webGet asks for the target and waits for the head of the answer. ZF is set if its status
// is 200.
func (e *efi) webGet(failed string) {
	e.point(webToken+16, webMessage)
	e.point(webMessage, webRequest)
	e.Mov(e.variable(webMessage+8), Imm(1))
	e.point(webMessage+16, webHeaders)
	e.point(webRequest+8, varPath)
	e.Lea(RAX, At("text.host"))
	e.Mov(e.variable(webHeaders), RAX)
	e.point(webHeaders+8, webHost)
	e.webDo(httpRequest, failed)
	e.point(webMessage, webStatus)
	e.Mov(e.variable(webMessage+8), Imm(0))
	e.Mov(e.variable(webMessage+16), Imm(0))
	e.webDo(httpResponse, failed)
	e.Cmp(e.variable(webStatus).Dword(), Imm(httpOK))
}

// webBody reads the rest of the answer as the initrd.
func (e *efi) webBody() {
	e.Label("http.body")
	e.webLength()
	e.room()

	e.Mov(RSI, e.variable(varSize)) // what is left
	e.Label("http.read")
	for _, field := range []int64{0, 8, 16} {
		e.Mov(e.variable(webMessage+field), Imm(0))
	}
	e.Mov(e.variable(webMessage+24), RSI)
	e.Mov(e.variable(webMessage+32), R15)
	e.webDo(httpResponse, "bundle.fail")
	e.Mov(RAX, e.variable(webMessage+24))
	e.Add(R15, RAX)
	e.Sub(RSI, RAX)
	e.Jcc(NZ, "http.read")
	e.web(httpConfigure, Imm(0)) // it closes the connection
	e.Jmp("bundle.end")
}

// point has a field hold the address of a variable.
func (e *efi) point(field, to int64) {
	e.Lea(RAX, e.variable(to))
	e.Mov(e.variable(field), RAX)
}

// web calls the HTTP protocol.
func (e *efi) web(function int64, arguments ...any) {
	e.Mov(R10, e.variable(varFile))
	e.call(Ptr(R10, function), append([]any{R10}, arguments...)...)
}

// webDo begins a request or a response and waits for its end. It goes to failed if there
// is an error.
func (e *efi) webDo(function int64, failed string) {
	name := e.Unique("http.wait")
	e.web(function, address(e.variable(webToken)))
	e.Jcc(S, failed)
	e.Mov(EDI, Imm(httpTries))
	e.Label(name)
	e.web(httpPoll)
	e.boot(bootCheckEvent, e.variable(webToken))
	e.Jcc(NS, name+".end")
	e.boot(bootStall, Imm(100))
	e.Dec(EDI)
	e.Jcc(NZ, name)
	e.Jmp("bundle.fail")
	e.Label(name + ".end")
	e.Mov(EAX, e.variable(webToken+8).Dword())
	e.Cmp(EAX, Imm(efiHTTPError)) // an answer all the same
	e.JccShort(E, name+".answered")
	e.Test(EAX, EAX)
	e.Jcc(NZ, failed)
	e.Label(name + ".answered")
}

// webAddress takes the machine's own address and the file's from the device path in
// varPointer. The bundle's address follows by the last slash.
func (e *efi) webAddress() {
	e.Mov(RDX, e.variable(varPointer))
	e.Xor(R9D, R9D)
	e.Xor(R10D, R10D)
	e.Label("http.node")
	e.Cmp(Ptr(RDX, 0).Byte(), Imm(pathNodeEnd))
	e.JccShort(E, "http.nodes")
	e.Movzx(ECX, Ptr(RDX, 2).Word())
	e.Cmp(ECX, Imm(4))
	e.JccShort(B, "http.nodes")
	e.Cmp(Ptr(RDX, 0).Word(), Imm(pathNodeIPv4))
	e.JccShort(NE, "http.uri")
	e.Mov(R9, RDX)
	e.Label("http.uri")
	e.Cmp(Ptr(RDX, 0).Word(), Imm(pathNodeURI))
	e.JccShort(NE, "http.next")
	e.Mov(R10, RDX)
	e.Label("http.next")
	e.Add(RDX, RCX)
	e.JmpShort("http.node")
	e.Label("http.nodes")
	e.Test(R9, R9)
	e.Jcc(Z, "bundle.end")
	e.Test(R10, R10)
	e.Jcc(Z, "bundle.end")
	e.Mov(EAX, Ptr(R9, nodeAddress))
	e.Mov(e.variable(webAccess+1).Dword(), EAX)
	e.Mov(EAX, Ptr(R9, nodeSubnet))
	e.Mov(e.variable(webAccess+5).Dword(), EAX)

	e.Movzx(ECX, Ptr(R10, 2).Word())
	e.Sub(ECX, Imm(4))
	e.Jcc(Z, "bundle.end")
	e.Cmp(ECX, Imm(httpURL))
	e.Jcc(A, "bundle.end")
	e.Lea(RSI, Ptr(R10, 4))
	e.besideName("http")
	e.Lea(RSI, e.variable(netName))
	e.Call("http.target")
}

// webTarget is a subroutine that copies the URL at RSI to varPath, and its host to webHost.
func (e *efi) webTarget() {
	e.Label("http.target")
	e.Lea(RDI, e.variable(varPath))
	e.Lea(R11, e.variable(webHost))
	e.Mov(ECX, Imm((varPathEnd-varPath)/2-1))
	e.Xor(EDX, EDX) // slashes
	e.Xor(EAX, EAX)
	e.Label("target.letter")
	e.Lods(8)
	e.Cmp(AL, Imm(' '))
	e.JccShort(BE, "target.end")
	e.Stos(16)
	e.Cmp(AL, Imm('/'))
	e.JccShort(NE, "target.host")
	e.Inc(EDX)
	e.JmpShort("target.more")
	e.Label("target.host")
	e.Cmp(EDX, Imm(2))
	e.JccShort(NE, "target.more")
	e.Mov(Ptr(R11, 0), AL)
	e.Inc(R11)
	e.Label("target.more")
	e.Loop("target.letter")
	e.Label("target.end")
	e.Mov(Ptr(RDI, 0).Word(), Imm(0))
	e.Ret()
}

// webConnect makes an instance of the HTTP protocol on the NIC in varDevice, which
// is the instance's handle then.
func (e *efi) webConnect(failed string) {
	e.boot(bootHandleProtocol, e.variable(varDevice), address(At("guid.binding")), address(e.variable(varRoot)))
	e.Jcc(S, failed)
	e.Mov(e.variable(varDevice), Imm(0))
	e.Mov(RAX, e.variable(varRoot))
	e.call(Ptr(RAX, httpCreate), RAX, address(e.variable(varDevice)))
	e.Jcc(S, failed)
	e.boot(bootHandleProtocol, e.variable(varDevice), address(At("guid.http")), address(e.variable(varFile)))
	e.Jcc(S, failed)
	e.Mov(e.variable(webConfig), Imm(http11))
	e.point(webConfig+16, webAccess)
	e.web(httpConfigure, address(e.variable(webConfig)))
	e.Jcc(S, failed)
	e.boot(bootCreateEvent, Imm(0), Imm(0), Imm(0), Imm(0), address(e.variable(webToken)))
	e.Jcc(S, failed)
}

// webLength takes the file's size from the headers.
func (e *efi) webLength() {
	e.Mov(R8, e.variable(webMessage+16))
	e.Mov(RDX, e.variable(webMessage+8))
	e.Label("http.header")
	e.Dec(RDX)
	e.Jcc(S, "bundle.length")
	e.Mov(RSI, Ptr(R8, 0))
	e.Lea(RDI, At("text.length"))
	e.Label("http.compare")
	e.Movzx(EAX, Ptr(RDI, 0).Byte())
	e.Test(AL, AL)
	e.JccShort(Z, "http.length")
	e.Movzx(ECX, Ptr(RSI, 0).Byte())
	e.Or(ECX, Imm(0x20)) // small letters
	e.Inc(RSI)
	e.Inc(RDI)
	e.Cmp(EAX, ECX)
	e.JccShort(E, "http.compare")
	e.Add(R8, Imm(16))
	e.JmpShort("http.header")
	e.Label("http.length")
	e.Mov(RSI, Ptr(R8, 8))
	e.Xor(EAX, EAX)
	e.Label("http.digit")
	e.Movzx(ECX, Ptr(RSI, 0).Byte())
	e.Sub(ECX, Imm('0'))
	e.Cmp(ECX, Imm(9))
	e.JccShort(A, "http.size")
	e.Lea(RAX, Ptr(RAX, 0).Plus(RAX, 4))
	e.Lea(RAX, Ptr(RCX, 0).Plus(RAX, 2))
	e.Inc(RSI)
	e.JmpShort("http.digit")
	e.Label("http.size")
	e.Mov(e.variable(varSize), RAX)
	e.Test(RAX, RAX)
	e.Jcc(Z, "bundle.end")
}
