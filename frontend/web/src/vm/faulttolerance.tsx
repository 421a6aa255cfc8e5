// Fault tolerance of an HA VM: its switch, and the figures of its checkpoints.
import type {Schema} from "../api"
import {rate, sentence} from "../format"
import {latest, state} from "../state"
import {Admin, Facts, Hint, Section} from "../ui/parts"
import {editKeys} from "./edit"

const ms = (seconds: number) => `${(1000 * seconds).toFixed(2)} ms`

function edit(vm: Schema["VM"]) {
	const d = latest(vm),
		sites = [...new Set(state.cluster?.members.flatMap(m => (m.site && !m.witness ? [m.site] : [])))]
	return editKeys(vm, {
		title: `Fault tolerance of ${vm.name}`,
		values: {"fault-tolerant": !!d["fault-tolerant"], "secondary-site": d["secondary-site"] ?? ""},
		body: f => (
			<>
				{f.check("fault-tolerant", "Continue without a restart when its node fails")}
				{f.values["fault-tolerant"] &&
					sites.length > 1 &&
					f.select("secondary-site", "Site of the secondary", [
						["", "That of the VM"],
						...sites.map(s => [s, s] as const),
					])}
				<Hint>A secondary takes as much memory on another node. Network output and disk writes wait for it.</Hint>
			</>
		),
		stored: v => ({...v, "secondary-site": v["fault-tolerant"] ? v["secondary-site"] : ""}),
	})
}

// FaultTolerance takes its figures from details, because they change without an
// event.
export function FaultTolerance({vm, details}: {vm: Schema["VM"]; details?: Schema["VMDetails"]}) {
	const on = latest(vm)["fault-tolerant"],
		f = on ? (details ?? vm)["fault-tolerance"] : undefined,
		ready = f?.state === "protected"
	if (!on && !vm.protected) return null
	return (
		<Section
			title="Fault tolerance"
			actions={
				<Admin label="Edit fault tolerance" run={() => edit(vm)}>
					Edit
				</Admin>
			}
		>
			<Facts
				list={[
					[
						"State",
						f ? (
							<span class={f.state === "unprotected" ? "wrong" : ""}>
								{f.state}
								{f.state === "syncing" && ", not protected yet"}
							</span>
						) : on ? (
							"on while the VM runs"
						) : (
							"off"
						),
					],
					["Reason", f?.reason && sentence(f.reason)],
					["Secondary", f?.["moving-to"] ? `${f.secondary}, moving to ${f["moving-to"]}` : f?.secondary],
					["Checkpoints", ready && `${f["checkpoint-rate"].toFixed(1)}/s, each pauses for ${ms(f.pause)}`],
					["Traffic", ready && rate(f.traffic)],
					["Added latency", ready && ms(f["added-latency"])],
				]}
			/>
		</Section>
	)
}
