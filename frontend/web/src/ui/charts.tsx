// The load of a VM or of the node: its history, which the events continue.
import {useLayoutEffect, useMemo, useState} from "preact/hooks"
import {api, hasStatus, type Schema} from "../api"
import {count, percent, rate, size} from "../format"
import {idleLoad, isOn, listen, state} from "../state"
import {useLoad} from "./hooks"
import {Plot, type Series} from "./plot"

const figures = ["cpu", "memory", "read", "written", "received", "sent", "iops", "latency"] as const
const dynamicFigures = ["size", "demand", "assigned", "ballooned", "compressed", "shared", "swapped"] as const
const ownFigures = ["cpu", "memory", "driver-cpu", "driver-memory"] as const
type Figure = (typeof figures)[number] | (typeof dynamicFigures)[number] | `own-${(typeof ownFigures)[number]}`
type Point = Partial<Record<Figure, number>>

interface Samples {
	times: number[]
	points: Point[]
	missing?: string[] // the nodes whose part is not in it
}

const step = 10 // seconds between samples
const recent = 7200 // seconds; longer periods show the node's means
const periods = [
	[600, "Last 10 minutes"],
	[3600, "Last hour"],
	[recent, "Last 2 hours"],
	[86400, "Last day"],
	[604800, "Last week"],
	[2678400, "Last month"],
	[31622400, "Last year"],
] as const
// The node's ranges of means, each with the seconds that it covers and those between its samples.
const ranges = [
	{name: "week", seconds: 604800, step: 900},
	{name: "month", seconds: 2678400, step: 14400},
	{name: "year", seconds: 31622400, step: 86400},
] as const
type Range = (typeof ranges)[number]
const most = recent / step
const none: Samples = {times: [], points: []}

const ownPoint = (of: (figure: (typeof ownFigures)[number]) => number | undefined): Point =>
	Object.fromEntries(ownFigures.map(f => [`own-${f}`, of(f)]))

async function history(vm?: string, range?: Range, node?: string): Promise<Samples | undefined> {
	// Release 0.4 knows a week only by its own parameter. An older node refuses the query, and has only the recent
	// history of all VMs.
	const period = range?.name === "week" ? {week: true} : {range: range?.name}
	const all = await api("GET /v1/history", {node, query: {...period, ...(vm ? {vm} : {vms: false})}}).catch(e =>
		hasStatus(e, 422) && !range ? api("GET /v1/history") : Promise.reject(e),
	)
	const s = vm ? all.vms[vm] : all.node
	return (
		s && {
			times: s.cpu.map((_, i) => Date.parse(all.until) / 1000 - (s.cpu.length - 1 - i) * all.step),
			points: s.cpu.map((_, i) => ({
				...Object.fromEntries([
					...figures.map(f => [f, s[f]?.[i]]),
					...dynamicFigures.map(f => [f, s.dynamic?.[f][i]]),
				]),
				...(!vm && ownPoint(f => all.own?.[f][i])),
			})),
		}
	)
}

// added returns the sum of two points. Its latency is that of all their requests.
function added(a: Point, b: Point): Point {
	const sum = {...a}
	for (const f of Object.keys(b) as Figure[]) sum[f] = (a[f] ?? 0) + (b[f] ?? 0)
	if (sum.iops) sum.latency = ((a.latency ?? 0) * (a.iops ?? 0) + (b.latency ?? 0) * (b.iops ?? 0)) / sum.iops
	return sum
}

// meansOf adds up what the nodes have on which a VM has run.
async function meansOf(vm: string | undefined, roams: boolean, range: Range): Promise<Samples> {
	const members = roams && state.cluster ? state.cluster.members.filter(m => !m.witness) : []
	const missing = members.filter(m => m.problem).map(m => m.name)
	const nodes = members.length ? members.filter(m => !m.problem).map(m => m.name) : [undefined]
	const ask = (node?: string) =>
		history(vm, range, node).catch(() => {
			missing.push(node ?? "this node")
			return none
		})
	const sums = new Map<number, Point>()
	let end = 0
	for (const part of await Promise.all(nodes.map(ask)))
		part?.points.forEach((point, i) => {
			const time = Math.floor(part.times[i]! / range.step) * range.step
			sums.set(time, added(sums.get(time) ?? {}, point))
			end = Math.max(end, part.times[i]!)
		})
	const times = [...sums.keys()].sort((a, b) => a - b)
	const points = times.map(t => sums.get(t)!)
	// The newest mean lasts until now. Without that, the first day of a year would be a point that nobody sees.
	if (range.name !== "week" && end > (times.at(-1) ?? end)) {
		times.push(end)
		points.push(points.at(-1)!)
	}
	return {times, points, missing}
}

// joined continues the means with the recent samples that came after them.
function joined(week: Samples, now: Samples): Samples {
	const from = now.times.findIndex(t => t > (week.times.at(-1) ?? 0))
	return from < 0
		? week
		: {times: [...week.times, ...now.times.slice(from)], points: [...week.points, ...now.points.slice(from)]}
}

// extend adds a sample. The newest is replaced until it is a step after the one before it.
function extend({times, points}: Samples, time: number, load: Schema["Load"], own?: Schema["OwnLoad"]): Samples {
	if (time <= (times.at(-1) ?? 0)) return {times, points}
	const end = times.length > 1 && times.at(-1)! - times.at(-2)! < step ? -1 : undefined
	return {
		times: [...times.slice(-most, end), time],
		points: [...points.slice(-most, end), {...load, ...load.dynamic, ...ownPoint(f => own?.[f])}],
	}
}

// Charts shows a VM, or without one the node. cpus and memory are what it has. One that roams may have run on any
// node, and so may one with an id, by which the nodes know it after it has left.
export function Charts({
	vm,
	id,
	roams = false,
	cpus,
	memory,
}: {
	vm?: string
	id?: string
	roams?: boolean
	cpus: number
	memory: number
}) {
	const [samples, setSamples] = useState(none)
	const [seconds, setSeconds] = useState(Number(sessionStorage.getItem("period") ?? 600))
	const range = seconds > recent ? ranges.find(r => r.seconds >= seconds) : undefined
	const means = useLoad(
		async () => ({range, ...(range ? await meansOf(id ? `id:${id}` : vm, roams || !!id, range) : none)}),
		[range],
		1000 * ranges[0].step,
	).data
	const shown = range && means?.range === range ? means : undefined
	const {times, points} = useMemo(
		() => (!shown ? samples : shown.range?.name === "week" ? joined(shown, samples) : shown),
		[shown, samples],
	)
	useLayoutEffect(() => {
		history(vm).then(
			past => past?.times.length && setSamples(past),
			() => {},
		) // the plots then begin now
		return listen((kind, loads) => {
			if (kind !== "load") return
			const load = vm ? loads.vms[vm] : loads.node
			const isUnknown = !load && loads.partial && !!vm && isOn(state.vms.get(vm) ?? {state: ""})
			if (!isUnknown)
				setSamples(last => extend(last, Date.parse(loads.time) / 1000, load ?? idleLoad, vm ? undefined : loads.own))
		})
	}, [])
	const of = (name: Figure, colour = "one", look?: Series["look"]): Series => ({
		name,
		colour,
		look,
		values: points.map(p => p[name] ?? 0),
	})
	const fixed = points.map(p => (vm ? 0 : Math.max(0, (p.memory ?? 0) - (p.assigned ?? 0))))
	const axes = {times, seconds, binary: true}
	return (
		<div class="plots">
			<select
				class="period"
				aria-label="Period"
				value={seconds}
				onChange={e => {
					sessionStorage.setItem("period", e.currentTarget.value)
					setSeconds(+e.currentTarget.value)
				}}
			>
				{periods.map(([value, label]) => (
					<option value={value}>{label}</option>
				))}
			</select>
			{!!shown?.missing?.length && (
				<p class="hint lacking" role="status">
					The plots lack the time on {shown.missing.join(", ")}: no answer, or a release that does not keep this period.
				</p>
			)}
			{points.some(p => p.size) && (
				<Plot
					{...axes}
					title="Where the memory goes"
					look="stack whole"
					write={size}
					least={0}
					series={[
						...(vm ? [] : [{name: "reserved VMs", colour: "soft", look: "stacked" as const, values: fixed}]),
						of("assigned", "one", "stacked"),
						of("compressed", "three", "stacked"),
						of("shared", "four", "stacked"),
						of("swapped", "two", "stacked"),
						of("ballooned", "line", "stacked"),
						{...of("demand", "ink", "line"), values: points.map((p, i) => (p.demand ?? 0) + fixed[i]!)},
						vm
							? of("size", "ink", "limit")
							: {name: "RAM", colour: "ink", look: "limit", values: points.map(() => memory)},
					]}
				/>
			)}
			<Plot
				{...axes}
				binary={false}
				title="CPU"
				write={percent}
				least={vm ? 100 * cpus : 100}
				series={[
					{
						...of("cpu"),
						name: vm ? "used" : "VMs",
						values: points.map(p => (p.cpu ?? 0) / (vm ? 1 : Math.max(1, cpus))),
					},
				]}
			/>
			<Plot
				{...axes}
				title="Memory"
				write={size}
				least={memory}
				series={[{...of("memory"), name: vm ? "used" : "VMs"}]}
			/>
			{points.some(p => p["own-memory"]) && (
				<>
					<Plot
						{...axes}
						binary={false}
						title="The node's own CPU, in percent of one"
						write={percent}
						least={10}
						series={[
							{...of("own-cpu"), name: "Ringo"},
							{...of("own-driver-cpu", "two"), name: "driver VMs"},
						]}
					/>
					<Plot
						{...axes}
						title="The node's own memory"
						write={size}
						least={64 << 20}
						series={[
							{...of("own-memory"), name: "Ringo"},
							{...of("own-driver-memory", "two"), name: "driver VMs"},
						]}
					/>
				</>
			)}
			<Plot {...axes} title="Disks" write={rate} least={4096} series={[of("read"), of("written", "two")]} />
			<Plot
				{...axes}
				binary={false}
				title="Disk IOPS"
				write={n => count(Math.round(n))}
				least={10}
				series={[{...of("iops"), name: "requests a second"}]}
			/>
			<Plot
				{...axes}
				binary={false}
				title="Disk latency"
				write={ms => `${+ms.toPrecision(3)} ms`}
				least={1}
				series={[{...of("latency"), values: points.map(p => 1000 * (p.latency ?? 0))}]}
			/>
			<Plot {...axes} title="Network" write={rate} least={4096} series={[of("received"), of("sent", "two")]} />
		</div>
	)
}
