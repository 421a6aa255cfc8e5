// A VM's serial console, in xterm.js.
import {type Schema, url} from "../api"
import {button, fill, h, releasesKeyboard, text} from "../dom"
import {statusOf} from "../format"
import {may} from "../state"
import {say} from "../ui/notes"
import type {Widget} from "../ui/parts"
import type {ConsoleRoute} from "./serial"

const quiet = 1000 // ms to wait before the line is tried again, then twice as long, up to
const most = 15000

// loadXterm is not part of the page's start, which would wait for it.
export const loadXterm = () => Promise.all([import("/xterm/xterm.mjs"), import("/xterm/addon-fit.mjs")])

export function terminal(
	name: string,
	route: ConsoleRoute,
	[{Terminal}, {FitAddon}]: Awaited<ReturnType<typeof loadXterm>>,
): Widget {
	const place = h("div", {class: "screen"})
	const line = h("p", {class: "hint", role: "status"})
	const term = new Terminal({
		scrollback: 10000,
		cursorBlink: true,
		fontSize: 14,
		lineHeight: 1.15,
		theme: {background: "#101418"},
	})
	const fit = new FitAddon()
	term.loadAddon(fit)
	term.open(place)
	term.attachCustomKeyEventHandler(e => keyboard || e.key !== "Tab") // one who watches must reach Take the keyboard

	let socket: WebSocket
	let position: number | null = null // in the guest's output, once it is known
	let live = Infinity // what comes before it is old
	let keyboard = false
	let wait = quiet
	let timer = 0
	let closed = false
	let old = 0 // writes of old output that xterm.js has not finished

	const connect = () => {
		const query = position == null ? {lines: 500} : {from: position}
		socket = new WebSocket(`wss://${location.host}${url(route, {name, query})}`)
		socket.binaryType = "arraybuffer"
		socket.onmessage = e => (typeof e.data === "string" ? tell(JSON.parse(e.data)) : show(new Uint8Array(e.data)))
		socket.onclose = () => {
			keyboard = false
			if (closed) return
			fill(line, "No connection to the console; it is tried again.")
			timer = setTimeout(connect, wait)
			wait = Math.min(2 * wait, most)
		}
	}
	const tell = (m: Schema["ConsoleMessage"]) => {
		wait = quiet
		position = m.at
		live = m.live
		keyboard = m.keyboard
		const {state: word, reason} = statusOf(m)
		const state = word === "running" ? "" : `The VM is ${word}${reason ? ` (${reason})` : ""}. `
		fill(
			line,
			state,
			m.lost ? `${m.lost} bytes of output are lost. ` : "",
			keyboard
				? "What you type goes to the guest. Shift-Esc releases the keyboard."
				: m.typist
					? `${m.typist} has the keyboard. `
					: "You are watching. ",
			!keyboard &&
				may("console") &&
				button(
					"Take the keyboard",
					() => {
						socket.send(JSON.stringify({take: true}))
						term.focus()
					},
					{class: "quiet"},
				),
		)
	}
	const show = (bytes: Uint8Array) => {
		const before = position == null ? 0 : Math.max(0, Math.min(bytes.length, live - position))
		if (before) {
			old++
			term.write(bytes.subarray(0, before), () => old--)
		}
		if (before < bytes.length) term.write(bytes.subarray(before))
		position = (position ?? 0) + bytes.length
	}
	// What xterm.js answers to questions in old output must not reach the guest. What the user types meanwhile does.
	const send = (bytes: Uint8Array<ArrayBuffer>) => {
		const typed = window.event?.target === term.textarea
		if ((typed || !old) && keyboard && socket.readyState === WebSocket.OPEN) socket.send(bytes)
	}
	term.onData(data => send(new TextEncoder().encode(data)))
	term.onBinary(data => send(Uint8Array.from(data, c => c.charCodeAt(0))))

	// A serial line does not carry the terminal's size, so the guest assumes 80 × 24 until it is told.
	const stty = () => `stty cols ${term.cols} rows ${term.rows}`
	const dimensions = h("span", {class: "sum", tabindex: -1})
	const resize = () => {
		if (place.clientWidth) fit.fit()
		text(dimensions, `${term.cols} × ${term.rows}; the guest assumes 80 × 24 until it is told.`)
	}
	const tellSize = () => {
		send(new TextEncoder().encode(stty()))
		term.focus()
	}
	const fullScreen = () =>
		void (document.fullscreenElement ? document.exitFullscreen() : element.requestFullscreen()).then(
			() => term.focus(),
			say,
		)
	const element: HTMLElement = h(
		"div",
		{class: "console viewer"},
		h(
			"div",
			{class: "buttons"},
			document.fullscreenEnabled && button("Full screen", fullScreen),
			may("console") &&
				button("Set the terminal size", tellSize, {
					title: "Types an stty command. Press Enter at a shell prompt to run it.",
				}),
			dimensions,
		),
		place,
		line,
	)
	releasesKeyboard(place, dimensions)
	const watch = new ResizeObserver(resize)
	watch.observe(place)
	connect()
	return {
		element,
		shown() {
			resize()
			term.focus()
		},
		close() {
			closed = true
			clearTimeout(timer)
			watch.disconnect()
			socket.close()
			term.dispose()
		},
	}
}
