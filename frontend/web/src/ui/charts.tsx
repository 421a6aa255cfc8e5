// The load of a VM or of the node: its history, which the events continue.
import {useLayoutEffect, useState} from "preact/hooks"
import {api, hasStatus, type Schema} from "../api"
import {percent, rate, size} from "../format"
import {idleLoad, listen} from "../state"
import {Plot, type Series} from "./plot"

const figures = ["cpu", "memory", "read", "written", "received", "sent"] as const
const dynamicFigures = ["size", "demand", "assigned", "ballooned", "compressed", "shared", "swapped"] as const
type Figure = typeof figures[number] | typeof dynamicFigures[number]

interface Samples {
	times: number[]
	points: Partial<Record<Figure, number>>[]
}

const step = 10 // seconds between samples
const periods = [[600, "Last 10 minutes"], [3600, "Last hour"], [7200, "Last 2 hours"]] as const
const most = 7200 / step

async function history(vm?: string): Promise<Samples | undefined> {
	// An older node of the cluster refuses the query, and has only the history of all VMs.
	const all = await api("GET /v1/history", {query: vm ? {vm} : {vms: false}}).catch(e => hasStatus(e, 422) ? api("GET /v1/history") : Promise.reject(e))
	const s = vm ? all.vms[vm] : all.node
	return s && {
		times: s.cpu.map((_, i) => Date.parse(all.until) / 1000 - (s.cpu.length - 1 - i) * all.step),
		points: s.cpu.map((_, i) => Object.fromEntries([...figures.map(f => [f, s[f][i]]), ...dynamicFigures.map(f => [f, s.dynamic?.[f][i]])])),
	}
}

// extend adds a sample. The newest is replaced until it is a step after the one before it.
function extend({times, points}: Samples, time: number, load: Schema["Load"]): Samples {
	if (time <= (times.at(-1) ?? 0)) return {times, points}
	const end = times.length > 1 && times.at(-1)! - times.at(-2)! < step ? -1 : undefined
	return {times: [...times.slice(-most, end), time], points: [...points.slice(-most, end), {...load, ...load.dynamic}]}
}

// Charts shows a VM, or without one the node. cpus and memory are what it has.
export function Charts({vm, cpus, memory}: {vm?: string, cpus: number, memory: number}) {
	const [{times, points}, setSamples] = useState<Samples>({times: [], points: []})
	const [seconds, setSeconds] = useState(Number(sessionStorage.getItem("period") ?? 600))
	useLayoutEffect(() => {
		history(vm).then(past => past?.times.length && setSamples(past), () => {}) // the plots then begin now
		return listen((kind, loads) => {
			if (kind === "load") setSamples(last => extend(last, Date.parse(loads.time) / 1000, (vm ? loads.vms[vm] : loads.node) ?? idleLoad))
		})
	}, [])
	const of = (name: Figure, colour = "one", look?: Series["look"]): Series => ({name, colour, look, values: points.map(p => p[name] ?? 0)})
	const fixed = points.map(p => vm ? 0 : Math.max(0, (p.memory ?? 0) - (p.assigned ?? 0)))
	const axes = {times, seconds, binary: true}
	return <div class="plots">
		<select class="period" aria-label="Period" value={seconds} onChange={e => {
			sessionStorage.setItem("period", e.currentTarget.value)
			setSeconds(+e.currentTarget.value)
		}}>{periods.map(([value, label]) => <option value={value}>{label}</option>)}</select>
		{points.some(p => p.size) && <Plot {...axes} title="Where the memory goes" look="stack whole" write={size} least={0} series={[
			...vm ? [] : [{name: "reserved VMs", colour: "soft", look: "stacked" as const, values: fixed}],
			of("assigned", "one", "stacked"), of("compressed", "three", "stacked"), of("shared", "four", "stacked"), of("swapped", "two", "stacked"), of("ballooned", "line", "stacked"),
			{...of("demand", "ink", "line"), values: points.map((p, i) => (p.demand ?? 0) + fixed[i]!)},
			vm ? of("size", "ink", "limit") : {name: "RAM", colour: "ink", look: "limit", values: points.map(() => memory)},
		]}/>}
		<Plot {...axes} binary={false} title="CPU" write={percent} least={100 * cpus} series={[{...of("cpu"), name: "used"}]}/>
		<Plot {...axes} title="Memory" write={size} least={memory} series={[{...of("memory"), name: "used"}]}/>
		<Plot {...axes} title="Disks" write={rate} least={4096} series={[of("read"), of("written", "two")]}/>
		<Plot {...axes} title="Network" write={rate} least={4096} series={[of("received"), of("sent", "two")]}/>
	</div>
}
