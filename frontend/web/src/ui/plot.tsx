// A plot over time, by uPlot.
import {useLayoutEffect, useRef, useState} from "preact/hooks"
import uPlot from "uplot"
import {clock, moment} from "../format"

export interface Series {
	name: string
	colour: string // a variable of the style sheet
	values: number[]
	look?: "line" | "limit" | "stacked" // the default is a transparent area
}

interface Props {
	title: string
	times: number[] // seconds since 1970
	seconds: number // how far back the time axis goes
	series: Series[]
	write(value: number): string
	least: number // the smallest value at the top
	binary?: boolean // ticks are at powers of two
}

const height = 150
const powersOfTwo = Array.from({length: 50}, (_, i) => 2 ** i)
const colour = (name: string): string => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`)

const halfYear = 183 * 86_400 // seconds

// tick writes a time of an axis that spans so many seconds. Midnight is its date, and on a long axis its month.
function tick(seconds: number, span: number): string {
	const text = moment(1000 * seconds)
	if (span > halfYear) return text.slice(0, 7)
	return text.endsWith(" 00:00:00") ? text.slice(5, 10) : text.slice(-8, seconds % 60 ? undefined : -3)
}

// painted orders series from back to front. A stacked series is drawn as the
// sum of itself and the series before it, and lies behind them.
function painted(all: Series[]): Series[] {
	let sum: number[] = []
	const stack = all
		.filter(s => s.look === "stacked")
		.map(s => {
			sum = s.values.map((v, i) => v + (sum[i] ?? 0))
			return {...s, values: sum}
		})
	return [...stack.reverse(), ...all.filter(s => s.look !== "stacked")]
}

function options(now: {current: Props}, pointed: (sample: number | null) => void): uPlot.Options {
	const axis = {stroke: () => colour("soft"), grid: {stroke: () => colour("line"), width: 1}, ticks: {show: false}}
	return {
		width: 0,
		height,
		legend: {show: false},
		cursor: {y: false, drag: {x: false}, points: {show: false}},
		padding: [8, 24, 0, 0],
		hooks: {setCursor: [u => pointed(u.cursor.idx ?? null)]},
		scales: {
			x: {
				range() {
					const end = now.current.times.at(-1) ?? Date.now() / 1000
					return [end - now.current.seconds, end]
				},
			},
			y: {range: (_, __, most) => [0, Math.max(now.current.least, most ?? 0) || 1]},
		},
		axes: [
			{...axis, size: 24, space: 70, values: (_, ticks) => ticks.map(t => tick(t, now.current.seconds))},
			{
				...axis,
				size: 72,
				space: 25,
				incrs: now.current.binary ? powersOfTwo : undefined,
				values: (_, ticks) => ticks.map(now.current.write),
			},
		],
		series: [
			{},
			...painted(now.current.series).map(
				(s): uPlot.Series => ({
					stroke: () => colour(s.colour),
					width: 1.5,
					points: {show: false},
					dash: s.look === "limit" ? [5, 4] : undefined,
					fill: s.look === "stacked" ? () => colour(s.colour) : s.look ? undefined : () => `${colour(s.colour)}40`,
				}),
			),
		],
	}
}

export function Plot(p: Props & {look?: string}) {
	const place = useRef<HTMLDivElement>(null)
	const plot = useRef<uPlot | null>(null)
	const now = useRef(p)
	now.current = p
	const [pointed, setPointed] = useState<number | null>(null)
	useLayoutEffect(() => {
		const parent = place.current!
		const u = new uPlot(
			{...options(now, setPointed), width: parent.clientWidth},
			[[], ...p.series.map(() => [])],
			parent,
		)
		plot.current = u
		const resize = new ResizeObserver(() => u.setSize({width: parent.clientWidth, height}))
		resize.observe(parent)
		const theme = new MutationObserver(() => u.redraw())
		theme.observe(document.documentElement, {attributeFilter: ["data-theme"]})
		return () => {
			theme.disconnect()
			resize.disconnect()
			u.destroy()
		}
	}, [])
	useLayoutEffect(
		() => plot.current?.setData([p.times, ...painted(p.series).map(s => s.values)]),
		[p.times, p.seconds, p.least],
	)
	const at = pointed ?? p.times.length - 1
	return (
		<figure class={`plot ${p.look ?? ""}`}>
			<figcaption>
				<b>{p.title}</b>
				<ul class="legend">
					{pointed != null && <li>{clock(1000 * (p.times[at] ?? 0))}</li>}
					{p.series.map(s => (
						<li data-look={s.look ?? "area"} style={`--tone: var(--${s.colour})`}>
							{s.name} <b>{p.write(s.values[at] ?? 0)}</b>
						</li>
					))}
				</ul>
			</figcaption>
			<div ref={place} role="img" aria-label={p.title} />
		</figure>
	)
}
