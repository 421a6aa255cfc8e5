// Package rfb is the Remote Framebuffer protocol of VNC: a server for one viewer, and a client.
//
// The server keeps no copy of the screen, only a hash of each tile that it has sent, and renders
// when the viewer asks for an update. So it needs the same memory for any screen, and a slow
// viewer only gets fewer updates. All that a viewer sends is checked.
//
// Imports allowed: internal/locked, internal/panics.
//
// Sources: RFC 6143; the rfbproto project's description of the QEMU Extended Key Event.
package rfb
