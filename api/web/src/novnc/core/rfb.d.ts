// The types of what the page uses of noVNC.

export default class RFB extends EventTarget {
	constructor(target: HTMLElement, url: string)
	viewOnly: boolean
	scaleViewport: boolean
	showDotCursor: boolean
	background: string
	disconnect(): void
	focus(options?: FocusOptions): void
	sendCtrlAltDel(): void
	sendKey(keysym: number, code: string | null): void
}
