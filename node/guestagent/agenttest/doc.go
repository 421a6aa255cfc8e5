// Package agenttest is a fake of QEMU's guest agent.
//
// Source: QEMU Guest Agent Protocol Reference.
package agenttest
