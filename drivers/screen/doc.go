// Package screen shows text on the machine's screen: on the framebuffer that the
// firmware left, or in the text mode of a VGA. What is written may be rows, or what
// programs send to a terminal.
//
// Imports allowed: memory, nucleus, nucleus/reg.
//
// Sources: the Linux kernel's documentation, "The zero page" (struct screen_info); IBM's
// "Personal System/2 Hardware Interface Technical Reference", "Video Subsystem" (VGA);
// ECMA-48 chapter 8 "Control functions"; XTerm Control Sequences, "VT100 Mode".
package screen
