import type {Schema} from "../api"
import {age, verified} from "../backup/jobs"
import {addressesOf, count, dropped, size} from "../format"
import {isOn, latest} from "../state"
import {Charts} from "../ui/charts"
import {Admin, type Fact, Facts, Section, Table} from "../ui/parts"
import {enrollCertificates} from "./actions"
import {diskName, nicPort, sourceOf} from "./devices"
import {FaultTolerance} from "./faulttolerance"
import {folderAddress} from "./folders"
import {Glance} from "./glance"
import {FileSystems} from "./guest"
import {bootOf} from "./hardware"
import {hasScreen} from "./screen"
import {editNotes, isDynamic, memoryRange} from "./settings"

// memoryUsage are the facts of dynamic memory, of a VM or of a node.
export const memoryUsage = (m?: Schema["DynamicMemory"]): Fact[] =>
	!m
		? []
		: [
				["Demand", `${size(m.demand)} of ${size(m.size)}`],
				["Target", size(m.target)],
				["Working set", size(m.active)],
				["Compressed", m.compressed > 0 && `${size(m.compressed)} in ${size(m.stored)} of RAM`],
				["Backing", `${size(m.reserved)} reserved, ${size(m["swap-backing"])} of swap, ${size(m.unbacked)} unbacked`],
				[
					"Paging",
					`${size(m.evicted)} evicted, ${size(m.refaulted)} fetched back, stalled for ${m.stalled.toFixed(1)} s`,
				],
			]

const errorsOf = (t: Schema["DiskTraffic"]) =>
	t["last-error"] && (
		<span class="wrong">
			{t.failed ?? 0} failed, {t.retried ?? 0} retries; last: {t["last-error"]}
		</span>
	)

// backupFacts reads the VM's details, because a backup causes no event for its
// VM.
const backupFacts = (vm?: Schema["VMDetails"]): Fact[] =>
	!vm
		? []
		: !vm["last-backup"]
			? [["Last backup", "none by a job"]]
			: [
					[
						"Last backup",
						<span class={vm["backup-damaged"] ? "wrong" : ""}>
							{age(vm["last-backup"])}
							{vm["backup-damaged"] && ", damaged"}
						</span>,
					],
					["Last verified", verified(vm["last-verified"], vm["verified-percent"])],
				]

export function Overview({vm, details}: {vm: Schema["VM"]; details?: Schema["VMDetails"]}) {
	const d = vm.definition,
		disks = d.disks ?? [],
		{notes, folder} = latest(vm),
		failing = details?.disks.some(t => t.failed || t.retried),
		filtered = details?.nics.some(n => n.firewall)
	return (
		<>
			{details?.report && (
				<Section title="Report of the crash">
					<pre>{details.report}</pre>
				</Section>
			)}
			{details?.["missing-certificates"] && (
				<Section
					title="Secure Boot"
					actions={
						<Admin
							disabled={isOn(vm)}
							title={isOn(vm) ? "The VM must be stopped." : undefined}
							run={() => enrollCertificates(vm)}
						>
							Enroll certificates
						</Admin>
					}
				>
					<p>It lacks {details["missing-certificates"].join(", ")}, and so refuses newer boot loaders.</p>
				</Section>
			)}
			<div class="columns">
				<Section title="Summary">
					<Facts
						list={[
							[
								"IP addresses",
								addressesOf(vm).join(", ") ||
									(isOn(vm) &&
										(d.agent
											? "None reported. The guest agent may not be running."
											: "Unknown without the guest agent; see Options.")),
							],
							["Folder", folder && <a href={folderAddress(folder)}>{folder}</a>],
							["Operating system", details?.guest?.os],
							["Kernel", details?.guest?.kernel],
							["vCPUs", d.vcpus],
							["Memory", size(d.memory)],
							["Boot", bootOf(d)],
							["High availability", vm.protected ? "yes" : "no"],
							...backupFacts(details),
							["Starts", count(vm.starts)],
							["Memory not given back", !!vm.held && size(vm.held)],
						]}
					/>
				</Section>
				<div class="column">
					{isOn(vm) && hasScreen(d.machine) && <Glance key={vm.starts} vm={vm} />}
					<FaultTolerance vm={vm} details={details} />
					<Section title="Notes" actions={<Admin run={() => editNotes(vm)}>Edit notes and tags</Admin>}>
						<p class={notes ? "long" : "none"}>{notes ?? "No notes"}</p>
					</Section>
				</div>
			</div>
			<Charts vm={vm.name} id={vm.id} roams={vm.protected} cpus={d.vcpus ?? 1} memory={d.memory} />
			<div class="columns">
				{isDynamic(d) && (
					<Section title="Dynamic memory">
						<Facts
							list={[
								["Range", memoryRange(d).map(size).join(" to ")],
								["Buffer", `${d["memory-buffer"] ?? 20} %`],
								["Weight", d["memory-weight"] ?? 100],
								["Group", d["memory-group"]],
								...memoryUsage(vm.load.dynamic),
							]}
						/>
					</Section>
				)}
				<FileSystems guest={details?.guest} />
				<Section title="Disks">
					<Table
						head={["Disk", "Source", "Read", "Written", ...(failing ? ["Errors"] : [])]}
						none="It has no disks."
						rows={disks.map((disk, i) => {
							const t = details?.disks[i]
							return [
								diskName(disks, i),
								sourceOf(disk),
								t && size(t["bytes-read"]),
								t && size(t["bytes-written"]),
								...(failing ? [t && errorsOf(t)] : []),
							]
						})}
					/>
				</Section>
				<Section title="NICs">
					<Table
						head={["Network", "MAC address", "Received", "Sent", "Dropped", ...(filtered ? ["Firewall"] : [])]}
						none="It has no NICs."
						rows={(d.nics ?? []).map((nic, i) => {
							const t = details?.nics[i]
							return [
								nicPort(nic),
								t?.mac ?? nic.mac,
								t && size(t["bytes-received"]),
								t && size(t["bytes-sent"]),
								t && dropped(t),
								...(filtered
									? [
											t?.firewall &&
												`${t.firewall.groups.join(", ")}; ${count(t.firewall.connections)} of ${count(t.firewall.limit)} connections`,
										]
									: []),
							]
						})}
					/>
				</Section>
			</div>
		</>
	)
}
