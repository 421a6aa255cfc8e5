// Package e1000 drives Intel's gigabit NICs: the 82540EM and 82574L, which
// emulators have too, and the igb family (82576, I350, I210, I211), which servers have on
// board. They hear everything on their wire, as the uplink of a switch must.
//
// Imports allowed: drivers/dma, drivers/nicio, drivers/pci, network/ether, network/offload,
// network/packet.
//
// Sources: PCI/PCI-X Family of Gigabit Ethernet Controllers Software Developer's
// Manual, chapters 3 "Receive and Transmit Description", 13 "Register Descriptions"
// and 14 "General Initialization and Reset Operation"; Intel 82574 GbE Controller
// Family Datasheet, chapters 7 "Inline Functions" and 10 "Driver Programing Interface"; Intel
// Ethernet Controller I210 Datasheet, chapters 4.5 "Software Initialization Sequence", 4.6
// "Access to Shared Resources", 7 "Inline Functions" and 8 "Programming Interface".
package e1000
