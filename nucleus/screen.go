package nucleus

// ScreenInfo is the boot loader's description of the screen: the first 64 bytes of boot_params ("The
// zero page", screen_info).
type ScreenInfo [64]byte

// Screen returns it. All zeros: the loader said nothing.
func Screen() ScreenInfo { return bootInfo.screen }
