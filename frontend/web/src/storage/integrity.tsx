// The checksums and the scrubs of a pool.
import {api, type Schema} from "../api"
import {count, join, moment, percent} from "../format"
import {dialog} from "../ui/dialog"
import {Admin} from "../ui/parts"

type Pool = Schema["Pool"]
type Scrub = Schema["Scrub"]

const scrub = ({name}: Pool, stop: boolean) => api("POST /v1/pools/{name}/scrub", {name, body: {stop}})

export const editIntegrity = ({name, integrity}: Pool) =>
	dialog({
		title: `Checksums and scrubs of ${name}`,
		yes: "Save",
		values: {checksums: integrity?.checksums ?? true, days: String(integrity?.["scrub-days"] ?? 30)},
		body: f => (
			<>
				{f.check("checksums", "Give volumes checksums; those that have them keep them")}
				{f.number("days", "Days between two scrubs", 0, 3650, {required: true, help: "0: no scrub begins by itself."})}
			</>
		),
		submit: ({checksums, days}) =>
			api("PUT /v1/pools/{name}/integrity", {name, body: {checksums, "scrub-days": +days}}),
	})

function scrubText(s: Scrub): string {
	const next = s.next && s.state !== "running" ? ` The next begins on ${moment(s.next)}.` : ""
	if (s.state === "none") return `No scrub yet.${next}`
	const how = s.ended
		? `Scrubbed on ${moment(s.ended)}`
		: `Scrub ${s.state} at ${percent((100 * s.done) / (s.total || 1))}`
	const found = join(
		s.repaired && `${count(s.repaired)} repaired`,
		s.lost && `${count(s.lost)} without a sound copy`,
		s.differing && `${count(s.differing)} differing without a checksum`,
	)
	return `${how}: ${found ? `damaged blocks: ${found}` : "no damage"}.${s.waiting ? ` It waits for ${s.waiting}.` : ""}${next}`
}

export function Integrity({pool}: {pool: Pool}) {
	const i = pool.integrity
	if (!i) return null
	const running = i.scrub.state === "running"
	return (
		<div class="integrity" data-scrub={i.scrub.state}>
			<p>
				{!i.checksums && "Checksums are off for new volumes. "}
				{scrubText(i.scrub)}{" "}
				<Admin
					look="quiet"
					label={`${running ? "Stop the scrub of" : "Scrub"} ${pool.name}`}
					run={() => scrub(pool, running)}
				>
					{running ? "Stop" : i.scrub.state === "stopped" ? "Resume" : "Scrub now"}
				</Admin>
			</p>
			{i.checksums && !!i.unprotected && (
				<p class="hint">
					Volumes without complete checksums: {i.unprotected}
					{i.why && `, such as ${i.why}`}.
				</p>
			)}
			{i.damaged && (
				<p class="wrong">
					Blocks without a sound copy are in {join(...i.damaged)}. Their reads, backups, clones and moves fail. Restore
					such a volume, or stop its VM and salvage it.
				</p>
			)}
		</div>
	)
}
