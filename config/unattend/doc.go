// Package unattend makes the CD on which Windows Setup finds an answer file, also after sysprep.
//
// Source: Microsoft, "Windows Setup Automation Overview", the implicit answer file search order.
package unattend
