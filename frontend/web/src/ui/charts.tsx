// The load of a VM or of the node: its history, which the events continue.
import {useLayoutEffect, useMemo, useState} from "preact/hooks"
import {api, hasStatus, type Schema} from "../api"
import {count, percent, rate, size} from "../format"
import {idleLoad, isOn, listen, state} from "../state"
import {useLoad} from "./hooks"
import {Plot, type Series} from "./plot"

const figures = ["cpu", "memory", "read", "written", "received", "sent", "iops", "latency"] as const
const dynamicFigures = ["size", "demand", "assigned", "ballooned", "compressed", "shared", "swapped"] as const
type Figure = (typeof figures)[number] | (typeof dynamicFigures)[number]

interface Samples {
	times: number[]
	points: Partial<Record<Figure, number>>[]
}

const step = 10 // seconds between samples
const recent = 7200 // seconds; longer periods show the node's means
const periods = [
	[600, "Last 10 minutes"],
	[3600, "Last hour"],
	[recent, "Last 2 hours"],
	[86400, "Last day"],
	[604800, "Last week"],
] as const
const most = recent / step
const none: Samples = {times: [], points: []}

async function history(vm?: string, week?: true, node?: string): Promise<Samples | undefined> {
	// An older node of the cluster refuses the query, and has only the recent history of all VMs.
	const all = await api("GET /v1/history", {node, query: {week, ...(vm ? {vm} : {vms: false})}}).catch(e =>
		hasStatus(e, 422) && !week ? api("GET /v1/history") : Promise.reject(e),
	)
	const s = vm ? all.vms[vm] : all.node
	return (
		s && {
			times: s.cpu.map((_, i) => Date.parse(all.until) / 1000 - (s.cpu.length - 1 - i) * all.step),
			points: s.cpu.map((_, i) =>
				Object.fromEntries([...figures.map(f => [f, s[f]?.[i]]), ...dynamicFigures.map(f => [f, s.dynamic?.[f][i]])]),
			),
		}
	)
}

const weekStep = 900

// weekOf adds up what the nodes have on which an HA VM has run.
async function weekOf(vm: string | undefined, roams: boolean): Promise<Samples> {
	const nodes =
		roams && state.cluster ? state.cluster.members.filter(m => !m.witness && !m.problem).map(m => m.name) : [undefined]
	const sums = new Map<number, Samples["points"][number]>()
	for (const part of await Promise.all(nodes.map(node => history(vm, true, node).catch(() => none))))
		part?.points.forEach((point, i) => {
			const time = Math.floor(part.times[i]! / weekStep) * weekStep,
				sum = sums.get(time) ?? {}
			for (const f of [...figures, ...dynamicFigures]) sum[f] = (sum[f] ?? 0) + (point[f] ?? 0)
			sums.set(time, sum)
		})
	const times = [...sums.keys()].sort((a, b) => a - b)
	return {times, points: times.map(t => sums.get(t)!)}
}

// joined continues the means with the recent samples that came after them.
function joined(week: Samples, now: Samples): Samples {
	const from = now.times.findIndex(t => t > (week.times.at(-1) ?? 0))
	return from < 0
		? week
		: {times: [...week.times, ...now.times.slice(from)], points: [...week.points, ...now.points.slice(from)]}
}

// extend adds a sample. The newest is replaced until it is a step after the one before it.
function extend({times, points}: Samples, time: number, load: Schema["Load"]): Samples {
	if (time <= (times.at(-1) ?? 0)) return {times, points}
	const end = times.length > 1 && times.at(-1)! - times.at(-2)! < step ? -1 : undefined
	return {times: [...times.slice(-most, end), time], points: [...points.slice(-most, end), {...load, ...load.dynamic}]}
}

// Charts shows a VM, or without one the node. cpus and memory are what it has. One that roams may have run on any node.
export function Charts({
	vm,
	roams = false,
	cpus,
	memory,
}: {
	vm?: string
	roams?: boolean
	cpus: number
	memory: number
}) {
	const [samples, setSamples] = useState(none)
	const [seconds, setSeconds] = useState(Number(sessionStorage.getItem("period") ?? 600))
	const long = seconds > recent,
		week = useLoad(async () => (long ? weekOf(vm, roams) : none), [long], 1000 * weekStep).data
	const {times, points} = useMemo(() => (long && week ? joined(week, samples) : samples), [long, week, samples])
	useLayoutEffect(() => {
		history(vm).then(
			past => past?.times.length && setSamples(past),
			() => {},
		) // the plots then begin now
		return listen((kind, loads) => {
			if (kind !== "load") return
			const load = vm ? loads.vms[vm] : loads.node
			const isUnknown = !load && loads.partial && !!vm && isOn(state.vms.get(vm) ?? {state: ""})
			if (!isUnknown) setSamples(last => extend(last, Date.parse(loads.time) / 1000, load ?? idleLoad))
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
				series={[{...of("cpu"), name: "used", values: points.map(p => (p.cpu ?? 0) / (vm ? 1 : Math.max(1, cpus)))}]}
			/>
			<Plot {...axes} title="Memory" write={size} least={memory} series={[{...of("memory"), name: "used"}]} />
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
