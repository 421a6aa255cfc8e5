// The driver VMs of a node, if it has any.
import {api, hasStatus} from "../api"
import {join, size} from "../format"
import {warn} from "../ui/dialog"
import {useLoad} from "../ui/hooks"
import {Admin, Section, Table} from "../ui/parts"

const restart = (name: string) =>
	warn(`Restart ${name}?`, "Its links are down and its disks wait until it is back.", "Restart", () =>
		api("POST /v1/driver-vms/{name}/restart", {name}),
	)

export function DriverVMs() {
	// An older node has none.
	const all = useLoad(
		() => api("GET /v1/driver-vms").catch(e => (hasStatus(e, 404) ? [] : Promise.reject(e))),
		[],
		5000,
	)
	return all.data?.length ? (
		<Section title="Driver VMs">
			<Table
				head={["Name", "State", "Devices", "Drivers", "Size", "Failures", ""]}
				rows={all.data.map(v => [
					v.name,
					v.ready ? "ready" : "starting",
					v.devices.join(", "),
					join(...v.drivers, `Linux ${v.linux}`),
					join(size(v.memory), v.vcpus === 1 ? "1 vCPU" : `${v.vcpus} vCPUs`),
					<span class="long">{join(String(v.failures), v["last-failure"])}</span>,
					<Admin label={`Restart ${v.name}`} run={() => restart(v.name).then(all.reload)}>
						Restart
					</Admin>,
				])}
			/>
		</Section>
	) : null
}
