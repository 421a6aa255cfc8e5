// Package entry makes what stands between a boot loader and the host image:
// the Linux-boot-protocol file around the linked ELF, the code that takes the
// processor to 64-bit mode and hands over (Handoff), and the code that an
// application processor starts with (APTrampoline). All of it is pure
// functions that return bytes; the machine code comes from ringo/x86/asm.
//
// The file has three parts:
//
//	setup       pages: the setup header; the 16-bit entry, which asks the BIOS for
//	            the memory map and goes to 32-bit mode; the EFI application, which
//	            asks the firmware and goes to the 64-bit entry
//	head        32-bit entry at 0, 64-bit entry at 0x200, the hand-off record,
//	            the AP trampoline, the EFI handover entry, the boot stack
//	payload     the image's segments, flattened by virtual address, perhaps packed
//
// The loader puts head and payload at any page; the 64-bit entry moves them below 4 GiB
// if they are not there. Behind the
// payload's file part follow in memory, not in the file: its bss, then the
// boot page tables, then a copy of its writable data. In front of the setup header, from 0x40, is the PE header.
//
// The host starts at the ELF's entry point in 64-bit mode with interrupts off,
// RDI = physical address of the Handoff record, RSP = top of a 16 KiB stack
// (at its direct-map address), the GDT null, code 0x08, data 0x10, an empty
// IDT, CR0 PG|WP|NE|ET|MP|PE, CR4 PAE|OSFXSR|OSXMMEXCPT, EFER LME|LMA and NXE
// where the processor has it. Its page tables map
//
//	0 to 4 GiB             identity, but for the 4 KiB pages of
//	ImageVirt, ImageSize   the image, wherever it was loaded
//	DirectMap + 0 to 4 GiB the same physical addresses, with no exception
//
// The image's virtual range hides the physical memory of the same numbers, so
// an arbitrary physical address is read through DirectMap.
//
// Imports allowed: boot/pe, x86/asm.
//
// Sources: the Linux kernel's documentation, "The Linux/x86 Boot Protocol",
// version 2.15, and "The zero page"; UEFI specification 2.10, chapters 2
// "Overview", 4, 7 and 13; Microsoft's "PE Format"; "LZ4 Block Format Description";
// the LZMA SDK's "LZMA specification"; AMD APM volume 2 section 14.6.1
// "Entering Long Mode" and chapter 5 "Page Translation and Protection"; Intel
// SDM volume 3A section 10.4 "Multiple-Processor (MP) Initialization".
package entry
