// Package nicio is what all drivers of NICs have in common. It is the
// ether.Link, and moves frames between that and a card's buffers; a driver gives the
// Hardware and its queues.
//
// Frames that come in are handed on where the card has put them. Those that go out
// are copied, because their sender wants its memory back at once, so nobody needs to
// know when they are gone: cards interrupt only for what comes in and for their link.
//
// Each queue has a lock for each direction, and a frame takes no other lock.
//
// Imports allowed: network/ether, network/packet.
package nicio
