// Package ether is the contract between those who send and receive Ethernet
// frames: a guest's NIC, the switch, a driver of real hardware, the
// node's own TCP/IP stack.
//
// A frame is handed on by a call and lies where its sender keeps it until that
// call returns: the receiver copies it to where it is wanted, so a frame from
// guest to guest is copied once and nothing is allocated for it.
//
// Imports allowed: none.
//
// Source of the offload words: Virtual I/O Device (VIRTIO) Version 1.2, section
// 5.1.6 "Device Operation".
package ether
