// Package pcinames names PCI vendors and products. Its table stays compressed, and takes no heap between lookups.
//
// Imports allowed: none.
//
// Sources: pci.ids of the PCI ID Project; LICENSE has its credit, and scripts/pcinames.sh makes the extract.
package pcinames
