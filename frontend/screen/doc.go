// Package screen gives the screens of VMs to the API's clients: to RFB viewers, which follow a VM
// through its stops and starts, and as PNG files. It limits their number and charges their memory.
//
// Source: the PNG specification (ISO/IEC 15948).
package screen
