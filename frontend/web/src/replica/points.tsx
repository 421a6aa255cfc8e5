// The recovery points of a replica.
import {api, type Schema} from "../api"
import {join, moment} from "../format"
import {warn} from "../ui/dialog"
import type {Choice} from "../ui/form"
import {Admin, Buttons, Table} from "../ui/parts"

type Point = Schema["RecoveryPoint"]

const holder = (p: Point): string => (!p.held ? "" : p.reason ? "held by a sync" : "held by an administrator")
const label = (p: Point): string => join(`${p.number}: ${moment(p.taken)}`, holder(p))

export const pointChoices = (points?: Point[] | null): Choice[] => [
	["", "The newest"],
	...(points ?? []).map(p => [String(p.number), label(p)] as const),
]

const hold = (name: string, {number: point}: Point) => api("PUT /v1/replicas/{name}/points/{point}/hold", {name, point})

const release = (name: string, {number: point}: Point) =>
	warn(`Release point ${point} of ${name}?`, "It is deleted, unless the retention keeps it.", "Release", () =>
		api("DELETE /v1/replicas/{name}/points/{point}/hold", {name, point}),
	)

export function Points({r, reload}: {r: Schema["Replica"]; reload(): void}) {
	const action = (p: Point, text: string, run: (name: string, p: Point) => Promise<unknown>) => (
		<Admin label={`${text} point ${p.number} of ${r.name}`} run={() => run(r.name, p).finally(reload)}>
			{text}
		</Admin>
	)
	return r.points?.length ? (
		<section class="points">
			<details open={r.points.some(p => p.reason)}>
				<summary>
					<h2>Recovery points of {r.name}</h2>
				</summary>
				<Table
					head={["Point", "Taken", "State", ""]}
					rows={r.points.map(p => [
						p.number,
						<time>{moment(p.taken)}</time>,
						p.reason ? (
							<span class="wrong">
								{holder(p)}: {p.reason}
							</span>
						) : (
							holder(p)
						),
						<Buttons>
							{!p.held && action(p, "Hold", hold)}
							{p.reason && action(p, "Hold without the alert", hold)}
							{p.held && action(p, "Release", release)}
						</Buttons>,
					])}
				/>
			</details>
		</section>
	) : null
}
