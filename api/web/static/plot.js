// Plots of the load: an area for each of one or two series over the last minutes.
import {h, text} from "./dom.js"
import {clock} from "./format.js"

export const svg = (tag, props) => {
	const e = document.createElementNS("http://www.w3.org/2000/svg", tag)
	for (const [k, v] of Object.entries(props)) e.setAttribute(k, v)
	return e
}
const width = 600
const height = 120

// plot makes a plot. names are those of its series, write formats a value, and least
// is the smallest value that the top stands for.
export function plot(title, names, write, least) {
	const top = h("span", {class: "top"})
	const now = h("span", {class: "now"})
	const picture = svg("svg", {viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": title})
	const areas = names.map((_, i) => picture.appendChild(svg("path", {class: `series${i}`})))
	let data = null
	let at = null
	const label = () => {
		const i = at ?? (data?.lists[0].length ?? 0) - 1
		if (i < 0) return text(now, "no data yet")
		const when = at == null ? "" : clock(data.until - (data.lists[0].length - 1 - i) * data.step * 1000) + "  "
		text(now, when + names.map((n, s) => `${n} ${write(data.lists[s][i])}`.trim()).join("  "))
	}
	pointAt(picture, () => data?.lists[0].length ?? 0, i => {
		at = i
		label()
	})
	return {
		element: h("figure", {class: "plot"}, h("figcaption", null, h("b", null, title), now), h("div", null, picture, top)),
		// show draws lists of equal length whose newest value is of the time until, in
		// milliseconds; step is in seconds.
		show(lists, until, step) {
			data = {lists, until, step}
			const most = Math.max(least, ...lists.flat()) || 1
			lists.forEach((list, i) => areas[i].setAttribute("d", area(list, most)))
			text(top, write(most))
			label()
		},
	}
}

// pointAt marks the sample of a picture under the pointer, and tells pointed which; null is none.
export function pointAt(picture, samples, pointed) {
	const mark = picture.appendChild(svg("line", {class: "mark", y1: 0, y2: height, visibility: "hidden"}))
	picture.addEventListener("pointermove", e => {
		const n = samples()
		if (!n) return
		const box = picture.getBoundingClientRect()
		const at = Math.min(n - 1, Math.max(0, Math.round((e.clientX - box.left) / box.width * (n - 1))))
		mark.setAttribute("visibility", "visible")
		mark.setAttribute("x1", at / Math.max(1, n - 1) * width)
		mark.setAttribute("x2", at / Math.max(1, n - 1) * width)
		pointed(at)
	})
	picture.addEventListener("pointerleave", () => {
		mark.setAttribute("visibility", "hidden")
		pointed(null)
	})
}

function area(list, most) {
	if (list.length < 2) return ""
	const x = i => (i / (list.length - 1) * width).toFixed(1)
	const y = v => (height - v / most * (height - 4)).toFixed(1)
	return `M0,${height}` + list.map((v, i) => `L${x(i)},${y(v)}`).join("") + `L${width},${height}Z`
}
