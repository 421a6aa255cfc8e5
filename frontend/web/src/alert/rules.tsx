// Rules raise alerts when a load exceeds a threshold.
import {reportChange} from "../access/change"
import {api, type Schema} from "../api"
import {span} from "../format"
import {state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, Section, Table} from "../ui/parts"

type Rule = Schema["AlertRule"]

const metrics = [
	["vm cpu", "CPU usage of a VM"],
	["vm latency", "Disk latency of a VM"],
	["node cpu", "CPU usage of a node"],
	["node memory", "Memory usage of a node"],
	["node latency", "Disk latency of a node"],
	["pool pool", "Space usage of a pool"],
] as const
const windows = [60, 300, 900, 1800, 3600, 7200]

const metricOf = (r: Rule) =>
	r.pool ? "pool pool" : `${r.nodes ? "node" : "vm"} ${r.memory ? "memory" : r.latency ? "latency" : "cpu"}`
const thresholdOf = (r: Rule) => r.cpu ?? r.memory ?? r.latency ?? r.pool ?? 90

function edit(taken: Rule[], rule?: Rule) {
	const tags = new Set([
		...(state.cluster?.vms.flatMap(vm => vm.tags ?? []) ?? []),
		...[...state.vms.values()].flatMap(vm => vm.definition.tags ?? []),
		...(rule?.tag ? [rule.tag] : []),
	])
	return dialog({
		title: rule ? `Alert rule ${rule.name}` : "New alert rule",
		yes: rule ? "Save" : "Create",
		values: {
			name: rule?.name ?? "",
			metric: metricOf(rule ?? {}),
			above: String(thresholdOf(rule ?? {})),
			for: String(rule?.for ?? 300),
			tag: rule?.tag ?? "",
			severity: (rule?.severity as string) ?? "warning",
		},
		body(f) {
			const [of, figure] = f.values.metric.split(" ")
			return (
				<>
					{!rule && f.text("name", "Name", asName)}
					{f.select("metric", "Metric", metrics)}
					{figure === "latency" ? f.number("above", "Above (ms)", 1, 600000) : f.number("above", "Above (%)", 1, 99)}
					{of !== "pool" &&
						f.select(
							"for",
							"Averaged over",
							[...new Set([...windows, +f.values.for])].map(s => [String(s), span(s)] as const),
						)}
					{of === "vm" &&
						f.select("tag", "VMs", [["", "all"], ...[...tags].sort().map(t => [t, `with the tag ${t}`] as const)])}
					{f.select("severity", "Severity", [
						["warning", "warning"],
						["critical", "critical"],
					])}
				</>
			)
		},
		submit(v) {
			if (!rule && taken.some(r => r.name === v.name)) throw new Error(`There is a rule ${v.name} already.`)
			const [of, figure] = v.metric.split(" ")
			const body = {
				[figure!]: +v.above,
				severity: v.severity as Rule["severity"],
				...(of !== "pool" && {for: +v.for}),
				...(of === "node" && {nodes: true}),
				...(of === "vm" && {tag: v.tag}),
			}
			return api("PUT /v1/alerts/rules/{name}", {name: v.name, body}).then(reportChange)
		},
	})
}

const remove = (name: string) =>
	warn(`Delete the rule ${name}?`, "Its alerts are cleared.", "Delete", () =>
		api("DELETE /v1/alerts/rules/{name}", {name}).then(reportChange),
	)

export function Rules({every}: {every: number}) {
	const rules = useLoad(() => api("GET /v1/alerts/rules"), [], every)
	return (
		<Section title="Rules" actions={<Admin run={() => edit(rules.data ?? []).then(rules.reload)}>New rule</Admin>}>
			<Await from={rules}>
				{all => (
					<Table
						head={["Name", "Metric", "Above", "Averaged over", "Tag", "Severity", ""]}
						none="There is no rule, so load raises no alert."
						rows={all.map(r => [
							r.name,
							metrics.find(([key]) => key === metricOf(r))?.[1],
							`${thresholdOf(r)} ${r.latency ? "ms" : "%"}`,
							r.for && span(r.for),
							r.tag,
							r.severity,
							<Buttons>
								<Admin label={`Edit the rule ${r.name}`} run={() => edit(all, r).then(rules.reload)}>
									Edit
								</Admin>
								<Admin label={`Delete the rule ${r.name}`} run={() => remove(r.name!).then(rules.reload)}>
									Delete
								</Admin>
							</Buttons>,
						])}
					/>
				)}
			</Await>
		</Section>
	)
}
