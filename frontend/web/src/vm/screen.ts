// A VM's screen, in noVNC.
import type RFB from "/novnc/core/rfb.js"
import {api, serving, target, url} from "../api"
import {button, fill, h, releasesKeyboard} from "../dom"
import {stateOf, to} from "../format"
import {on} from "../route"
import {listen, may, state, visit} from "../state"
import {dialog} from "../ui/dialog"
import {say} from "../ui/notes"
import {keyboards, layouts, strokesOf} from "./keyboards"

const firstWait = 250 // ms before the connection is tried again; it doubles up to
const lastWait = 8000
const keyTime = 20 // ms between the characters of a paste, which the guest must keep up with
const maxPaste = 4096
const noSymbol = 0 // the keysym for a key that is identified by its code alone

// A key is its X11 keysym and its code.
type Key = [keysym: number, code: string]
const ctrl: Key = [0xffe3, "ControlLeft"],
	alt: Key = [0xffe9, "AltLeft"],
	windows: Key = [0xffeb, "MetaLeft"]
const functionKey = (n: number): Key => [0xffbd + n, `F${n}`]

// combinations lists the key combinations that the browser or its operating
// system would intercept.
const combinations: Record<string, Key[]> = {
	...Object.fromEntries([1, 2, 3, 4, 5, 6, 7].map(n => [`Ctrl-Alt-F${n}`, [ctrl, alt, functionKey(n)]])),
	"Ctrl-Alt-Backspace": [ctrl, alt, [0xff08, "Backspace"]],
	"Ctrl-Esc": [ctrl, [0xff1b, "Escape"]],
	"Alt-Tab": [alt, [0xff09, "Tab"]],
	"Alt-F4": [alt, functionKey(4)],
	Windows: [windows],
	"Windows-R": [windows, [0x72, "KeyR"]],
	"Print Screen": [[0xff61, "PrintScreen"]],
}

// hasScreen tells whether a VM of that machine version has one.
export const hasScreen = (machine?: string): boolean => !!machine && !["ringo-1", "ringo-2"].includes(machine)

// nodesOf names the nodes of the cluster that have a VM of that name; null if that is unknown.
function nodesOf(name: string): Promise<string[] | null> {
	return api("GET /v1/cluster", {node: serving}).then(
		cluster => cluster.vms.filter(vm => vm.name === name).map(vm => vm.node ?? ""),
		() => null,
	)
}

// Screen is the tab of a VM's view.
export class Screen {
	readonly element: HTMLElement
	// follows is set if the VM's name is unique in a cluster, so that it can be found on another node.
	private follows = false

	private readonly place = h("div", {class: "display"})
	private readonly line = h("span", {class: "hint", role: "status"})
	private rfb: RFB | null = null
	private connected = false
	private closed = false
	private node = "" // the one that the VM has migrated to
	private wait = firstWait
	private timer = 0
	private scaled = true
	private pasting = false
	private readonly unlisten = listen((kind, data) => {
		if (kind === "vm" && data.name === this.name) this.changed()
		if (kind === "gone" && data.vm === this.name && !this.follows) this.deleted()
	})

	// deleted is called if the VM is found nowhere in the cluster.
	constructor(
		private readonly name: string,
		private readonly deleted: () => void,
	) {
		const scale = button("Actual size", () => {
			this.scaled = !this.scaled
			scale.textContent = this.scaled ? "Actual size" : "Fit to window"
			if (this.rfb) this.rfb.scaleViewport = this.scaled
			this.focus()
		})
		const keys: HTMLSelectElement = h(
			"select",
			{"aria-label": "Keys to send"},
			Object.keys(combinations).map(name => h("option", null, name)),
		)
		const alone = location.hash.startsWith(to("screen"))
		this.element = h(
			"div",
			{class: "viewer", onfullscreenchange: () => this.showNode()},
			h(
				"div",
				{class: "buttons"},
				may("console") && [
					button("Ctrl-Alt-Del", () => this.ctrlAltDel()),
					keys,
					button("Send", () => this.press(combinations[keys.value]!)),
					button("Paste", () => this.paste()),
				],
				scale,
				document.fullscreenEnabled && button("Full screen", () => this.fullScreen()),
				!alone &&
					button(
						"New window",
						() =>
							void open(
								on(target.node, to("screen", name)),
								`screen ${state.node?.name} ${name}`,
								"popup, width=1060, height=860",
							),
					),
				this.line,
			),
			this.place,
		)
		releasesKeyboard(this.place, scale)
		void nodesOf(name).then(nodes => {
			this.follows = nodes?.length === 1
		})
		this.changed()
	}

	shown(): void {
		this.connect().catch(say)
	}

	// changed renews the line of status.
	private changed(): void {
		const vm = state.vms.get(this.name)
		fill(
			this.line,
			vm && vm.state !== "running"
				? `The VM is ${stateOf(vm)}.`
				: !this.connected
					? "Connecting to the screen..."
					: may("console")
						? "Keys and pointer go to the guest. Shift-Esc releases the keyboard."
						: "You are watching.",
		)
	}

	close(): void {
		this.closed = true
		this.unlisten()
		clearTimeout(this.timer)
		this.rfb?.disconnect()
	}

	private async connect(): Promise<void> {
		const noVNC = await import("/novnc/core/rfb.js")
		if (this.closed) return
		const rfb = new noVNC.default(
			this.place,
			`wss://${location.host}${url("GET /v1/vms/{name}/screen", {name: this.name, node: this.node || undefined})}`,
		)
		this.rfb = rfb
		rfb.viewOnly = !may("console")
		rfb.scaleViewport = this.scaled
		rfb.showDotCursor = true // the guest draws its own pointer, or none
		rfb.background = "none"
		rfb.addEventListener("connect", () => {
			this.connected = true
			this.wait = firstWait
			this.changed()
			this.focus()
		})
		rfb.addEventListener("disconnect", () => {
			this.rfb = null
			this.connected = false
			if (this.closed) return
			this.changed()
			this.timer = setTimeout(() => this.reconnect().catch(say), this.wait)
			this.wait = Math.min(2 * this.wait, lastWait)
		})
	}

	private async reconnect(): Promise<void> {
		const nodes = this.follows ? await nodesOf(this.name) : null
		if (this.closed) return
		// During a migration the VM may be listed nowhere for a moment.
		if (nodes?.length === 0 && this.wait === lastWait) return this.deleted()
		if (nodes?.length === 1 && nodes[0]) this.node = nodes[0]
		this.showNode()
		await this.connect()
	}

	// showNode has the page show the VM's new node. That draws it anew, which would end full screen.
	private showNode(): void {
		if (!this.closed && this.node && this.node !== state.node?.name && !document.fullscreenElement) visit(this.node)
	}

	private focus(): void {
		if (!document.querySelector("dialog[open]")) this.rfb?.focus({preventScroll: true})
	}

	private ctrlAltDel(): void {
		this.rfb?.sendCtrlAltDel()
		this.focus()
	}

	private press(keys: Key[]): void {
		for (const [keysym, code] of keys) this.rfb?.sendKey(keysym, code, true)
		for (const [keysym, code] of [...keys].reverse()) this.rfb?.sendKey(keysym, code, false)
		this.focus()
	}

	private fullScreen(): void {
		// Where the browser can, the guest then gets Esc, Alt-Tab and the like too.
		const {keyboard} = navigator as {keyboard?: {lock?(): Promise<void>}}
		if (document.fullscreenElement) void document.exitFullscreen()
		else this.element.requestFullscreen().then(() => keyboard?.lock?.().catch(() => {}), say)
		this.focus()
	}

	private paste(): void {
		const d = state.vms.get(this.name)?.definition
		void dialog({
			title: `Paste into ${this.name}`,
			yes: "Type it",
			values: {text: "", keyboard: (d?.keyboard as string) ?? "en-us"},
			body: f => [
				f.area("text", "Text", 5, {required: true, help: "It is typed key by key."}),
				f.select("keyboard", "Keyboard layout of the guest", keyboards),
			],
			submit: ({text, keyboard}) => {
				if (text.length > maxPaste)
					throw new Error(`Text: it has ${text.length} characters; at most ${maxPaste} are typed.`)
				if (this.pasting) throw new Error("The last text is still being typed.")
				const layout = layouts[keyboard]!
				void this.type(
					[...text.normalize()].flatMap(c => {
						const strokes = strokesOf(c, layout, d?.os === "windows")
						if (!strokes) throw new Error(`The layout ${layout.label} has no key for "${c}".`)
						return strokes
					}),
				)
			},
		}).then(() => this.focus())
	}

	private async type(strokes: string[][]): Promise<void> {
		const rfb = this.rfb
		this.pasting = true
		for (const codes of strokes) {
			if (!rfb || rfb !== this.rfb || !this.connected) {
				say(new Error("The connection to the screen was lost before all of the text was typed."))
				break
			}
			for (const code of codes) rfb.sendKey(noSymbol, code, true)
			for (const code of [...codes].reverse()) rfb.sendKey(noSymbol, code, false)
			await new Promise(next => setTimeout(next, keyTime))
		}
		this.pasting = false
	}
}
