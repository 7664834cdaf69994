import { metricsOn } from '../../desired/metrics.ts';
import { finding } from '../../model/finding.ts';
import { fileExists } from '../../state/fact.ts';
import { joinWords } from '../text.ts';
import type { StatusCheck } from './types.ts';

/** Finds stopped systemd sockets that should serve metrics for `spec.monitoring`. Prometheus then reports a component as down although it works. */
export const metrics: StatusCheck = ({ view }) =>
  view.desired.machines.flatMap(({ id }) => {
    const { files, units } = view.facts.hosts.get(id) ?? {};
    if (files?.is !== 'known' || units?.is !== 'known') return [];
    const stopped = metricsOn(view.desired, id).filter(
      ({ socket, socketPath }) => fileExists(files.value, socketPath) && units.value.get(socket)?.active !== 'active',
    );
    if (stopped.length === 0) return [];
    const [sources, sockets] = [
      joinWords(stopped.map(({ source }) => source)),
      joinWords(stopped.map(({ socket }) => socket)),
    ];
    const message = `${id} does not serve the metrics of ${sources}, because systemd has stopped ${sockets}`;
    return [finding('status.metrics-closed', 'error', message, { host: id })];
  });
