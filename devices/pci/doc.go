// Package pci is a guest's PCI Express root complex with its
// functions: configuration space by ECAM and by the ports CF8H and CFCH, BARs
// that move on their buses, capabilities, MSI and MSI-X, and INTx for a guest
// that does without them. A device model owns a Function and says what is in it.
//
// Locks: Root.mu guards configuration space. It is not held while a Function's
// device is called, which may call back; nor does a device need it to raise an
// interrupt, so it may hold its own lock then.
//
// Imports allowed: devices, memory, snapshot.
//
// Sources: PCI Local Bus Specification 3.0, section 3.2.2.3.2 "Software
// Generation of Configuration Transactions", chapter 6 "Configuration Space"
// with 6.8 "Message Signaled Interrupts"; PCI Express Base
// Specification 4.0, sections 7.2.2 "PCI Express Enhanced Configuration Access
// Mechanism (ECAM)" and 7.5.3 "PCI Express Capability Structure"; PCI-to-PCI
// Bridge Architecture Specification 1.2, chapter 3 "Configuration" and section 9.1 "Interrupt Routing"; Intel 3 Series
// Express Chipset Family datasheet, section 5.1 "DRAM Controller (D0:F0)".
package pci
