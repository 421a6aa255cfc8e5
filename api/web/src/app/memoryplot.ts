// A stacked plot of where the memory of dynamic VMs is.
import {h, text} from "../dom.js"
import {clock, size} from "../format.js"
import {pointAt, svg} from "../plot.js"

const figures = ["size", "demand", "assigned", "ballooned", "compressed", "shared", "swapped"] as const
type Figure = typeof figures[number]

// Sample is as much of a load as the plot shows, and Series is the same of GET /v1/history.
interface Sample {
	memory: number
	dynamic?: Record<Figure, number>
}
interface Series {
	memory: number[]
	dynamic?: Record<Figure, number[]>
}

// Layer is an area of the stack. "fixed" is the RAM of the VMs that are not dynamic.
type Layer = "fixed" | Exclude<Figure, "size" | "demand">
type Point = Record<Layer | Figure, number>

const width = 600
const height = 120
const most = 720

function point({memory, dynamic}: Sample): Point {
	const p = Object.fromEntries(figures.map(f => [f, dynamic?.[f] ?? 0])) as Point
	p.fixed = Math.max(0, memory - p.assigned)
	return p
}

// MemoryPlot is hidden until it has a sample of a dynamic VM.
export class MemoryPlot {
	readonly element: HTMLElement
	private readonly layers: Layer[] = ["assigned", "compressed", "shared", "swapped", "ballooned"]
	private readonly paths = new Map<string, SVGElement>()
	private readonly amounts = new Map<string, HTMLElement>()
	private readonly top = h("span", {class: "top"})
	private readonly when = h("span", {class: "now"})
	private points: Point[] = []
	private until = 0
	private step = 10
	private pointed: number | null = null

	// ram is that of a node for its VMs, and null in the plot of one VM.
	constructor(private readonly ram: number | null) {
		if (ram != null) this.layers.unshift("fixed")
		const title = "Where the memory goes"
		const picture = svg("svg", {viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": title})
		const names: Record<string, string> = {fixed: "reserved VMs", limit: ram == null ? "size" : "RAM"}
		const legend = [...this.layers, "demand", "limit"].map(part => {
			const amount = h("b")
			this.paths.set(part, picture.appendChild(svg("path", {"data-part": part})))
			this.amounts.set(part, amount)
			return h("li", {"data-part": part}, `${names[part] ?? part} `, amount)
		})
		pointAt(picture, () => this.points.length, i => {
			this.pointed = i
			this.label()
		})
		this.element = h("figure", {class: "plot stack whole", hidden: true},
			h("figcaption", null, h("b", null, title), this.when), h("div", null, picture, this.top), h("ul", {class: "legend"}, legend))
	}

	// load replaces the samples. until is the time of the newest in milliseconds; step is in seconds.
	load({memory, dynamic}: Series, until: number, step: number): void {
		this.points = memory.map((bytes, i) => point({
			memory: bytes, dynamic: Object.fromEntries(figures.map(f => [f, dynamic?.[f][i] ?? 0])) as Record<Figure, number>,
		}))
		this.step = step
		this.draw(until)
	}

	// add appends a sample, which a VM that is off lacks.
	add(sample: Sample | undefined, time: number): void {
		this.points = [...this.points.slice(1 - most), point(sample ?? {memory: 0})]
		this.draw(time)
	}

	private draw(until: number): void {
		this.until = until
		const points = this.points
		this.element.hidden = !points.some(p => p.size)
		if (this.element.hidden) return
		const sum = (p: Point, layers: number): number => this.layers.slice(0, layers).reduce((all, l) => all + p[l], 0)
		const demand = (p: Point): number => p.demand + (this.ram == null ? 0 : p.fixed)
		const highest = Math.max(...points.flatMap(p => [sum(p, this.layers.length), demand(p), this.ram ?? p.size]))
		const line = (value: (p: Point) => number): string[] => (points.length > 1 ? points : [...points, ...points])
			.map((p, i, all) => `${(i / (all.length - 1) * width).toFixed(1)},${(height - value(p) / highest * (height - 12)).toFixed(1)}`)
		const trace = (part: string, corners: string[]): void => this.paths.get(part)?.setAttribute("d", "M" + corners.join("L"))
		this.layers.forEach((layer, i) => trace(layer, [...line(p => sum(p, i + 1)), ...line(p => sum(p, i)).reverse()]))
		trace("demand", line(demand))
		trace("limit", line(p => this.ram ?? p.size))
		text(this.top, size(highest))
		this.label()
	}

	private label(): void {
		const last = this.points.length - 1
		const p = this.points[this.pointed ?? last]
		if (!p) return
		text(this.when, this.pointed == null ? "" : clock(this.until - (last - this.pointed) * this.step * 1000))
		const values: Record<string, number> = {...p, limit: this.ram ?? p.size}
		for (const [part, e] of this.amounts) text(e, size(values[part] ?? 0))
	}
}
