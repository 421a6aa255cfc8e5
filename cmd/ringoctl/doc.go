// Command ringoctl is the administrator's command line, for an ordinary PC.
// It makes and checks bundles, what a node boots with.
//
//	ringoctl bundle make -o FILE [-files DIR] DIR|ringo.yaml
//	ringoctl bundle check FILE
//	ringoctl bundle list FILE
//	ringoctl version
//	ringoctl help [COMMAND]
//
// It exits with 0 if all went well, 1 if what was asked cannot be done, and
// 2 if it was called wrongly.
//
// Imports allowed: frontend/adopt, api/bundle, api/client, frontend/facts, config/imagecheck, api/keys, frontend/rfb, frontend/tty, api/v1,
// cluster/agent/link, cluster/witness, ctl/ovf, config/settings, hv/cpuid, ctl/rotation, ctl/try,
// ctl/try/emulator, internal/wait, ctl/workstation, storage/diskimage, storage/imagefile,
// x86/microcode, control/backup, ctl/charset,
// ctl/transfer, ctl/vmexport, internal/limits, internal/shell.
package main
