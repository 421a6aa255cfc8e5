// Package nicio has what the emulated NICs share: their wiring, the offloads that all drivers ask for alike, and the
// bounded turn in which waiting frames reach the guest.
//
// Imports allowed: devices, devices/dma, memory, network/ether, network/offload, network/packet.
package nicio
