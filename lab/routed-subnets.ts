import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';
import { changeAddress } from './relocation.ts';

const UNIT = 'lab-subnet.service';
/** The router has the first free address of each half. */
const ROUTER = { lower: 2, upper: 129 } as const;

type Half = keyof typeof ROUTER;

/**
 * Divides the lab's /24 into two /25 networks, with the machine `router` between them. `upper` names the machines that move to the second network.
 * The bridge drops all frames between the two networks, so no address can move from one to the other. This computer still reaches every machine
 * directly. Call it before anything uses the machines' addresses.
 */
export async function routeBetweenSubnets(lab: Lab, router: string, upper: readonly string[]): Promise<void> {
  const at = (number: number): string => lab.gateway.replace(/\d+$/, String(number));
  for (const [n, name] of upper.entries()) await changeAddress(lab, name, at(140 + n));
  const forwards = [
    'net.ipv4.ip_forward=1',
    'net.ipv4.conf.all.send_redirects=0',
    'net.ipv4.conf.host0.send_redirects=0',
  ];
  await atEachBoot(lab.machine(router), [
    ...Object.values(ROUTER).map((number) => `ip addr add ${at(number)}/25 dev host0`),
    `sysctl -w ${forwards.join(' ')}`,
  ]);
  for (const machine of lab.machines().filter(({ name }) => name !== router)) {
    const half: Half = upper.includes(machine.name) ? 'upper' : 'lower';
    await atEachBoot(machine, [
      `ip addr add ${machine.address}/25 dev host0`,
      `ip addr del ${machine.address}/24 dev host0`,
      `ip route replace ${lab.gateway}/32 dev host0`,
      `ip route replace default via ${lab.gateway}`,
      `ip route replace ${at(half === 'upper' ? 0 : 128)}/25 via ${at(ROUTER[half])}`,
    ]);
    if (half === 'lower') await machine.partition({ from: upper });
  }
}

/** Runs commands now, and at each boot before the network counts as up. */
async function atEachBoot(machine: Machine, commands: readonly string[]): Promise<void> {
  const unit = [
    '[Unit]\nBefore=network.target ssh.service\n[Service]\nType=oneshot\nRemainAfterExit=yes',
    ...commands.map((command) => `ExecStart=${command}`),
    '[Install]\nWantedBy=multi-user.target\n',
  ];
  await machine.writeFile(`/etc/systemd/system/${UNIT}`, unit.join('\n'));
  await machine.exec(['systemctl', 'enable', '--now', UNIT]);
}
