// The replicas of other installations' VMs, with their ages.

import {api, finished, type Schema} from "../api"
import {join, moment, size, span} from "../format"
import * as offers from "../offers"
import {warningsOf} from "../remedies"
import {may} from "../state"
import {dialog, warn} from "../ui/dialog"
import {useEvents, useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Button, Buttons, Head, Hint, Table} from "../ui/parts"
import {Points, pointChoices} from "./points"
import {editReplica, reverse, showNotes} from "./settings"

type Replica = Schema["Replica"]

async function sync({name}: Replica): Promise<void> {
	await finished((await api("POST /v1/replicas/{name}/sync", {name})).id)
	say(`The replica ${name} is up to date.`)
}

const resync = ({name}: Replica) =>
	warn(
		`Copy ${name} in full?`,
		"The source has no snapshot in common with the replica. If it has lost its disks, promote the replica instead. The present state stays as a recovery point.",
		"Resync",
		async () => {
			await api("POST /v1/replicas/{name}/resync", {name})
			say(`The full copy of ${name} has begun.`)
		},
	)

const test = ({name, points}: Replica) =>
	dialog({
		title: `Test the failover of ${name}`,
		yes: "Start",
		values: {network: "", point: ""},
		body: f => (
			<>
				<p>The VM {name}-test starts on copies of the replica's disks. The syncs go on.</p>
				{f.select("point", "Recovery point", pointChoices(points))}
				{f.text("network", "Network", {
					offer: offers.networks,
					placeholder: "none",
					help: "Its NICs keep the source's MAC addresses, so name only an isolated network.",
				})}
			</>
		),
		async submit({network, point}) {
			await finished(
				(
					await api("POST /v1/replicas/{name}/test", {
						name,
						body: {network: network || undefined, point: +point || undefined},
					})
				).id,
			)
			say(`${name}-test is started.`)
		},
	})

const endTest = ({name}: Replica) =>
	warn(`End the test of ${name}?`, `The VM ${name}-test is stopped, and deleted with its disks.`, "End the test", () =>
		api("DELETE /v1/replicas/{name}/test", {name}),
	)

const promote = ({name, points}: Replica) =>
	dialog({
		title: `Promote ${name}?`,
		yes: "Promote",
		danger: true,
		values: {unplanned: false, force: false, point: ""},
		body: f => (
			<>
				<p>
					The replica becomes a stopped VM, and the syncs end.{" "}
					{f.values.unplanned
						? "It lacks what was written after the recovery point."
						: "Shut the VM down at the source first: a last sync brings all that it has written."}
				</p>
				{f.check("unplanned", "The source is lost or damaged: take a recovery point, without a last sync")}
				{f.values.unplanned && f.select("point", "Recovery point", pointChoices(points))}
				{f.values.unplanned && f.check("force", "Also if the source says that the VM is running")}
			</>
		),
		async submit({unplanned, force, point}) {
			const task = await api("POST /v1/replicas/{name}/promote", {
				name,
				body: {unplanned, force: unplanned && force, point: (unplanned && +point) || undefined},
			})
			showNotes(`${name} is promoted`, (await finished(task.id)).result?.split("\n"))
		},
	})

const remove = ({name}: Replica) =>
	warn(
		`Delete the replica ${name}?`,
		"Its volumes go to the trash, and its earlier recovery points are deleted, also the held ones. The source's VM stays as it is.",
		"Delete",
		async () =>
			showNotes(`The replica ${name} is removed`, warningsOf(await api("DELETE /v1/replicas/{name}", {name}))),
	)

function State({r}: {r: Replica}) {
	const wrong = join(
		r["too-old"] && "too old",
		r.error && "last sync failed",
		r.obstacle && "cannot be promoted",
		r["needs-resync"] && "needs a resync",
		r.points?.some(p => p.reason) && "has held a point",
		r["pool-crowded"] && "gets no more points",
	)
	return (
		<>
			<span class={wrong ? "wrong" : r.taken && "good"}>
				{join(wrong || (r.taken ? "ok" : "no copy yet"), r["test-node"] && "in a test")}
			</span>
			{[r.error, r.obstacle, ...(r.notes ?? [])].map(text => text && <Hint>{text}</Hint>)}
		</>
	)
}

export function ReplicasView() {
	const all = useLoad(() => api("GET /v1/replicas"), [useEvents("changed")], 5000)
	const action = (r: Replica, text: string, run: (r: Replica) => Promise<unknown>, Kind = Admin) => (
		<Kind label={`${text} ${r.name}`} run={() => run(r).finally(all.reload)}>
			{text}
		</Kind>
	)
	return (
		<>
			<Head title="Replicas">
				<Buttons>
					<Admin run={() => editReplica().then(all.reload)}>New replica</Admin>
					<Admin run={() => reverse().then(all.reload)}>Reverse</Admin>
				</Buttons>
			</Head>
			<section class="replicas">
				<Await from={all}>
					{list => (
						<Table
							head={["Name", "From", "Every", "Age", "Size", "Received", "Full copies", "Recovery points", "State", ""]}
							none="A replica is a copy of a VM of another installation, which this one brings up to date every few minutes."
							rows={list.map(r => [
								r.name,
								r.settings.from[0],
								span(r.settings.every ?? 0),
								r.taken && (
									<time dateTime={r.taken} title={moment(r.taken)}>
										{span(r.age ?? 0)}
									</time>
								),
								size(r.size),
								size(r.received),
								r["full-copies"],
								r.points?.length,
								<State r={r} />,
								<Buttons>
									{may("sync") && action(r, "Sync", sync, Button)}
									{r["needs-resync"] && action(r, "Resync", resync)}
									{r["test-node"]
										? action(r, "End the test", endTest)
										: r.taken && (
												<>
													{action(r, "Test", test)}
													{action(r, "Promote", promote)}
												</>
											)}
									{action(r, "Change", editReplica)}
									{action(r, "Delete", remove)}
								</Buttons>,
							])}
						/>
					)}
				</Await>
			</section>
			{all.data?.map(r => (
				<Points key={r.name} r={r} reload={all.reload} />
			))}
		</>
	)
}
