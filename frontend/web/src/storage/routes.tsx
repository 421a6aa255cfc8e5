// How the nodes reach the LUNs of a cluster pool, and the volumes that lack a copy.
import {inPool, type Schema} from "../api"
import {bySite} from "../cluster/sites"
import {percent, size} from "../format"
import {Hint, Table} from "../ui/parts"

type LUN = Schema["PoolLUN"]

// unreachable tells whether a LUN is out of reach of all nodes that answer.
export const unreachable = (l: LUN): boolean => l.routes.every(r => r.outdated || r.state === "none")

const isDisk = (l: LUN): boolean => !l.name.includes("/")

const siteTag = (site?: string) => site && <span class="site">{site}</span>

// RouteMatrix has a row for each node, and a column for each LUN, both in the order of their sites.
export function RouteMatrix({pool}: {pool: Schema["PoolDetails"]}) {
	const luns = bySite(pool.luns)
	return luns[0] ? (
		<div class="wide">
			<table class="routes" aria-label={`Routes to the LUNs of ${pool.name}`}>
				<thead>
					<tr>
						<td />
						{luns.map(l => (
							<th scope="col" class={unreachable(l) ? "failed" : undefined} data-lun={l.name}>
								<strong>{l.name}</strong>
								{siteTag(l.site)}
								{!!l.size && unreachable(l) && <small>no node reaches it</small>}
							</th>
						))}
					</tr>
				</thead>
				<tbody>
					{bySite(luns[0].routes).map(n => (
						<tr data-from={n.node}>
							<th scope="row">
								<strong>{n.node}</strong>
								{siteTag(n.site)}
								{n.outdated && <small class="wrong">does not answer</small>}
							</th>
							{luns.map(l =>
								cell(
									l,
									l.routes.find(r => r.node === n.node),
								),
							)}
						</tr>
					))}
				</tbody>
			</table>
		</div>
	) : null
}

function cell(l: LUN, r?: Schema["Route"]) {
	if (!r) return <td />
	// A node's disk is always reached through that node.
	const look = r.outdated ? "outdated" : r.state === "redirected" && isDisk(l) ? "peer" : r.state
	const words = r.via ? `via ${r.via}` : r.state === "none" ? "no route" : isDisk(l) ? "own disk" : "direct"
	return (
		<td data-route={look} data-to={l.name} title={r.reason}>
			<span class="way">{r.outdated ? `was: ${words}` : words}</span>
			{r.paths && (
				<small>
					{r.paths.map(x => (
						<span class="path" data-state={x.state}>
							{x.portal} {x.state}
						</span>
					))}
				</small>
			)}
		</td>
	)
}

// A snapshot's volumes keep the name with which it was taken, and which users may not know it by.
function labelOf(v: Schema["VolumeDetails"]): string {
	const {volume} = inPool(v.name)
	if (v["snapshot-of"]) return `A snapshot of ${v["snapshot-of"]} (stored as ${volume})`
	return volume
}

export function DegradedVolumes({pool}: {pool: Schema["PoolDetails"]}) {
	const more = (pool["degraded-volumes"] ?? 0) - pool.degraded.length
	return pool.degraded.length ? (
		<div class="degraded">
			<h3>Degraded volumes</h3>
			<Table
				head={["Volume", "Current copies", "Copies"]}
				rows={pool.degraded.map(v => [
					labelOf(v),
					`${v["current-copies"] ?? 0} of ${v.copies}`,
					v.legs.map(c => <Copy volume={v.name} copy={c} />),
				])}
			/>
			{more > 0 && <Hint>And {more} more.</Hint>}
		</div>
	) : null
}

export function Copy({volume, copy}: {volume: string; copy: Schema["Copy"]}) {
	const {total = 0, left = 0} = copy
	return (
		<div class="copy" data-state={copy.unreachable ? "stale" : copy.state}>
			<span>
				{copy.luns.join(", ")}
				{siteTag(copy.site)}
			</span>
			<span class="way">{copy.unreachable ? "unreachable" : copy.state}</span>
			{copy.state === "resyncing" && (
				<progress max={1} value={total ? 1 - left / total : undefined} aria-label={`Resync of ${volume}`} />
			)}
			{total > 0 && (
				<span class="much">
					{percent(100 - (100 * left) / total)}, {size(left)} left
				</span>
			)}
		</div>
	)
}
