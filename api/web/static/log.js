// The node's log, as it grows.
import {h, rows, text} from "./dom.js"
import {listen, state} from "./state.js"
import {clock} from "./format.js"

const levels = ["debug", "info", "warn", "error"]

export function logView() {
	const list = h("ol", {class: "log"})
	const least = h("select", {"aria-label": "Least level", onchange: () => draw()}, levels.map(l => h("option", {value: l}, l === "debug" ? "everything" : `${l} and above`)))
	least.value = "info"
	const filter = h("input", {type: "search", placeholder: "Find in the log", "aria-label": "Find in the log", oninput: () => draw()})
	const update = rows(list, line)
	const draw = () => {
		const atEnd = innerHeight + scrollY >= document.body.scrollHeight - 40
		const wanted = filter.value.toLowerCase()
		update(state.log.filter(e => levels.indexOf(e.level) >= levels.indexOf(least.value) && e.text.toLowerCase().includes(wanted)), e => `${e.seq} ${e.time}`)
		if (atEnd) scrollTo(0, document.body.scrollHeight)
	}
	const close = listen(kind => { if (kind === "log") draw() })
	draw()
	queueMicrotask(() => scrollTo(0, document.body.scrollHeight))
	return {title: "Log", close, element: h("div", null, h("div", {class: "head"}, h("h1", null, "Log"), least, filter), list)}
}

function line(entry) {
	const words = h("span", {class: "text"})
	return {
		element: h("li", {class: entry.level}, h("time", {datetime: entry.time}, clock(entry.time)), h("span", {class: "level"}, entry.level), words),
		update: e => text(words, e.text + (e.repeats ? ` (${e.repeats} times more)` : "")),
	}
}
