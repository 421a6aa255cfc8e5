// Package mitigation fills the room that the entry stubs of the backends have
// for code against speculation, so that a processor that needs none pays one
// jump. A backend names its mitigations, and which of them its processor needs
// and can execute; this package chooses by the image's option, builds the code
// and finds its place in the stub.
//
// Nothing here runs in the nucleus: slots are filled once, before the first
// guest.
//
// Imports allowed: x86.
package mitigation
