import type { PlacedMachine } from '../../../operations/reports/layout.ts';
import { names } from '../human/host-names.ts';
import { pluralize } from '../human/text.ts';
import { type Content, type Html, html } from './html.ts';
import { badge } from './parts.ts';
import type { Toned } from './tone.ts';

/** A machine or a pod in the HTML report's diagram of the cluster. */
export interface Tile {
  name: string;
  /** The address of a machine, or the node of a pod. */
  place: string | null;
  zone: string | null;
  roles: readonly string[];
  versions: readonly string[];
  /** The machine's state. Absent if the report has no state for individual machines. */
  state?: Toned;
  /** Set for a voter of etcd. `down` means that it is known not to work. */
  vote?: 'counts' | 'down';
}

/** Returns a machine as cluster.yaml describes it. */
export function tileOf({ name, address, zone, roles, isMember }: PlacedMachine): Tile {
  const all = new Set([...roles, ...(isMember ? ['etcd'] : [])]);
  return {
    name,
    place: address,
    zone,
    roles: [...all].map((role) => role.replace('-', ' ')),
    versions: [],
    ...(isMember ? { vote: 'counts' } : {}),
  };
}

/** The maximum number of cards for a zone's workers with the same state and versions. A larger group is drawn as small squares on one card. */
const MOST_CARDS = 4;

/** Draws machines by zone. `needed` is the size of etcd's quorum. */
export function machinesPicture(tiles: readonly Tile[], needed: number, noun = 'machine'): Html {
  const zones = [...Map.groupBy(tiles, ({ zone }) => zone)].toSorted(([a], [b]) =>
    a === null || b === null ? Number(a === null) - Number(b === null) : a.localeCompare(b, 'en', { numeric: true }),
  );
  const up = (some: readonly Tile[]): number => some.filter(({ vote }) => vote === 'counts').length;
  const allUp = up(tiles);
  const drawn = zones.map(([zone, own]) => {
    const voters = own.filter(({ vote }) => vote !== undefined).length;
    const isVital = zone !== null && allUp >= needed && allUp - up(own) < needed;
    return html`<div class="zone">
      <h3>${zone ?? 'No zone'} <span class="quiet">${pluralize(own.length, noun)}${voters > 0 && `, ${pluralize(voters, 'voter')}`}</span></h3>
      ${isVital && html`<p class="vital">Without this zone, etcd has no quorum.</p>`}
      <div class="tiles">${zoneTiles(own)}</div>
    </div>`;
  });
  return html`<div class="zones">${drawn}</div>`;
}

const URGENCY = { bad: 0, warn: 1, plain: 2, good: 3 } as const;

/** Draws each machine that has a special role, and then the workers, those with problems first. */
function zoneTiles(tiles: readonly Tile[]): Content {
  const isWorker = ({ roles }: Tile): boolean => roles.join() === 'worker';
  const workers = tiles
    .filter(isWorker)
    .toSorted((a, b) => URGENCY[a.state?.tone ?? 'plain'] - URGENCY[b.state?.tone ?? 'plain']);
  const alike = Map.groupBy(workers, ({ state, versions }) => JSON.stringify([state, versions]));
  return [
    tiles.filter((tile) => !isWorker(tile)).map(card),
    [...alike.values()].map((same) => (same.length > MOST_CARDS ? crowd(same) : same.map(card))),
  ];
}

function card({ name, place, roles, versions, state }: Tile): Html {
  return html`<div class="tile ${state?.tone ?? 'plain'}">
    <p class="split"><b>${name}</b>${state !== undefined && badge(state)}</p>
    <p>${roles.join(' · ')}</p>
    <p class="quiet small">${[...(place === null ? [] : [place]), ...versions].map((text) => html`<span>${text}</span> `)}</p>
  </div>\n`;
}

function crowd(same: readonly Tile[]): Html {
  const { state, versions = [] } = same[0] ?? {};
  return html`<div class="tile crowd ${state?.tone ?? 'plain'}">
    <p class="split"><b>${pluralize(same.length, 'worker')}</b>${state !== undefined && html`<span><span class="quiet small">each</span> ${badge(state)}</span>`}</p>
    <p class="squares" aria-hidden="true">${same.map(({ name }) => html`<i title="${name}"></i>`)}</p>
    <p class="quiet small">${versions.map((text) => html`<span>${text}</span> `)}</p>
    ${nameList(same.map(({ name }) => name))}
  </div>\n`;
}

/** Lists host names. A long list that cannot be shortened to ranges is collapsed, but the browser's search still finds the names. */
export function nameList(hosts: readonly string[]): Html {
  const text = names(hosts);
  const line = html`<p class="quiet small">${text}</p>`;
  return text.length <= 160 ? line : html`<details><summary>Their names</summary>${line}</details>`;
}
