import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type AnsibleFound, ansibleAgain, ansibleContender } from '../contenders/ansible.ts';
import { keelsonCommand, keelsonContender, thisKeelson } from '../contenders/keelson.ts';
import type { Contender } from '../contenders/types.ts';
import { type MeasuredRun, measure, mustSucceed } from '../lib/measured.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { libraryPlan, parseLibraryPlan } from './library-plan.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, Case, Suite } from './types.ts';

/** Measures how long it takes, from a cold start, to find out that three correct members need no change. */
export const noOpSuite: Suite = {
  name: 'no-op',
  run: async (bench) => {
    await using own = await founded(
      keelsonContender(thisKeelson(bench.keelsonVersion), bench.kubernetesVersion),
      bench,
    );
    const { ansible } = bench;
    if (ansible.is === 'missing') return await runRounds('no-op', keelsonCases(own, bench), bench);
    await using other = await founded(ansibleContender(ansible, bench.kubernetesVersion), bench);
    await settle(own.lab.name);
    await runRounds('no-op', [...keelsonCases(own, bench), ...ansibleCases(other, ansible, bench)], bench);
  },
};

/** Returns machines as this contender leaves them. Each contender has its own machines: the idle members of the other are a load that is the same for all. */
async function founded(contender: Contender, bench: Bench): Promise<Site> {
  bench.say(`no-op: three machines by ${contender.name}`);
  const site = await createSite({ ...bench, name: `bench-${contender.name}` });
  try {
    const command = await contender.prepare(site);
    mustSucceed(await measure(command, { name: contender.name, signal: bench.signal }), contender.name);
    await settle(site.lab.name);
    return site;
  } catch (error) {
    await site[Symbol.asyncDispose]();
    throw error;
  }
}

function keelsonCases(site: Site, bench: Bench): Case[] {
  return [
    {
      name: 'keelson-plan',
      run: () => measured(keelsonCommand(site, ['plan', '--detailed-exitcode']), site, bench),
    },
    {
      name: 'keelson-plan-first',
      run: () => {
        // Forgets the facts about these machines' programs, as on another operator's computer.
        rmSync(join(site.home, '.cache/keelson/facts'), { recursive: true, force: true });
        return measured(keelsonCommand(site, ['plan', '--detailed-exitcode']), site, bench);
      },
    },
    // The command line does not tell its round trips; the library does.
    { name: 'keelson-library', run: () => measured(libraryPlan(site), site, bench, parseLibraryPlan) },
  ];
}

function ansibleCases(site: Site, ansible: AnsibleFound & { is: 'there' }, bench: Bench): Case[] {
  const unchanged = (ran: MeasuredRun): Record<string, number> => {
    const changes = [...ran.stdout.matchAll(/\bchanged=(\d+)/g)].map(([, count]) => Number(count));
    if (changes.length === 3 && changes.every((count) => count === 0)) return {};
    throw new Error(`the playbook changed something the second time\n${ran.stdout}`);
  };
  const again = (flags: readonly string[]) => () =>
    measured(ansibleAgain(site, ansible, flags), site, bench, unchanged);
  return [
    { name: 'ansible-run', run: again([]) },
    { name: 'ansible-check', run: again(['--check']) },
  ];
}
