// Package agenttest is a fake of QEMU's guest agent.
//
// Imports allowed: none.
//
// Source: QEMU Guest Agent Protocol Reference.
package agenttest
