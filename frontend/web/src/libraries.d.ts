// The types of what the page uses of the libraries that are served as they come, not bundled.

declare module "*/novnc/core/rfb.js" {
	export default class RFB extends EventTarget {
		constructor(target: HTMLElement, url: string)
		viewOnly: boolean
		scaleViewport: boolean
		showDotCursor: boolean
		background: string
		disconnect(): void
		focus(options?: FocusOptions): void
		sendCtrlAltDel(): void
		sendKey(keysym: number, code: string | null, down?: boolean): void
	}
}

declare module "*/xterm/xterm.mjs" {
	export class Terminal {
		constructor(options: object)
		readonly rows: number
		readonly textarea: HTMLTextAreaElement | undefined
		readonly cols: number
		loadAddon(addon: object): void
		open(parent: HTMLElement): void
		write(data: Uint8Array, done?: () => void): void
		onData(listener: (text: string) => void): void
		attachCustomKeyEventHandler(takes: (e: KeyboardEvent) => boolean): void
		onBinary(listener: (text: string) => void): void
		focus(): void
		dispose(): void
	}
}

declare module "*/xterm/addon-fit.mjs" {
	export class FitAddon {
		fit(): void
	}
}
