import type { DeadApiService, Waiting, WaitingClaim, WaitingNamespace } from '../../facts/waiting-objects.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { commandText } from '../../model/shell-word.ts';
import { joinWords, sanitizedLine, span } from '../text.ts';
import type { StatusCheck } from './types.ts';

/** A pending or terminating object is reported only after this time. Until then, a controller may still be working on it. */
const PATIENCE_MS = 120_000;
/** The maximum number of causes of stuck objects that each get a finding of their own. */
const MOST_CAUSES = 5;

/** Finds user objects that are probably stuck for ever. The findings are only warnings, because the cluster itself works. */
export const waiting: StatusCheck = ({ waiting: objects, now }) => {
  if (objects === null) return [];
  const late = <T extends Waiting>(all: readonly T[] | null): readonly T[] =>
    (all ?? []).filter(({ since }) => now - since >= PATIENCE_MS);
  const unread = [
    ...(objects.services === null ? ['Services'] : []),
    ...(objects.claims === null ? ['volume claims'] : []),
    ...(objects.namespaces === null ? ['namespaces'] : []),
  ];
  const notListed = `the API server did not list ${joinWords(unread)}, so keelson cannot tell whether any of them are stuck`;
  return [
    ...services(late(objects.services), now),
    ...claims(late(objects.claims), now),
    ...namespaces(late(objects.namespaces), objects.apiServices, now),
    ...(unread.length === 0
      ? []
      : [finding('check.unknown', 'info', notListed, { action: 'Run keelson status again.' })]),
  ];
};

/** Returns `the Service shop/web has waited 5 min`, or `the Services a and b have waited up to 3 h`. */
function waited(noun: string, all: readonly Waiting[], now: number): string {
  const names = joinWords(all.map(({ name }) => sanitizedLine(name)));
  const longest = span(now - Math.min(...all.map(({ since }) => since)));
  return all.length === 1
    ? `the ${noun} ${names} has waited ${longest}`
    : `the ${noun}s ${names} have waited up to ${longest}`;
}

function services(all: readonly Waiting[], now: number): Finding[] {
  if (all.length === 0) return [];
  const message = `${waited('Service', all, now)} for the address of a load balancer`;
  return [finding('status.service-waits', 'warning', message)];
}

function claims(all: readonly WaitingClaim[], now: number): Finding[] {
  const byClass = Map.groupBy(all, ({ className }) => className !== null);
  return [...byClass].map(([isNamed, same]) => {
    const classes = joinWords([...new Set(same.map(({ className }) => sanitizedLine(className ?? '')))]);
    const why = isNamed ? `there is no StorageClass ${classes}` : 'the cluster has no default StorageClass';
    return finding('status.claim-waits', 'warning', `${waited('claim', same, now)} for a volume: ${why}`);
  });
}

function namespaces(all: readonly WaitingNamespace[], dead: readonly DeadApiService[], now: number): Finding[] {
  const groups = [...Map.groupBy(all, (namespace) => causeOf(namespace, dead).why).values()];
  const rest = groups.slice(MOST_CAUSES).flat();
  const told = (same: readonly Waiting[], { why, action }: Cause): Finding =>
    finding('status.namespace-stuck', 'warning', `${waited('namespace', same, now)} to be deleted: ${why}`, { action });
  return [
    ...groups
      .slice(0, MOST_CAUSES)
      .flatMap((same) => same.slice(0, 1).map((first) => told(same, causeOf(first, dead)))),
    ...rest.slice(0, 1).map(({ name }) => told(rest, { why: 'the causes differ', action: describe(name) })),
  ];
}

interface Cause {
  why: string;
  action: string;
}

const describe = (name: string): string => `Run kubectl describe namespace ${name}, which shows what is left.`;

/**
 * Returns why the deletion of a namespace is stuck. Causes are checked in the order in which they must be fixed. The namespace controller deletes the objects
 * first, so the namespace's own finalizers come last.
 */
function causeOf(namespace: WaitingNamespace, dead: readonly DeadApiService[]): Cause {
  const { name, discovery, contentFinalizers, content, finalizers } = namespace;
  if (discovery !== null && dead.length > 0) {
    const names = dead.map((one) => sanitizedLine(one.name));
    return {
      why:
        dead.length === 1
          ? `the API service ${names[0]} does not answer`
          : `the API services ${joinWords(names)} do not answer`,
      action: `Repair the pods behind the Service ${joinWords(dead.map(({ service }) => sanitizedLine(service)))}. If you have removed that program: kubectl delete apiservice ${commandText(...dead.map((one) => one.name))}`,
    };
  }
  if (discovery !== null)
    return {
      why: sanitizedLine(discovery),
      action: 'Run kubectl get apiservices, and repair those that are not available.',
    };
  const start = 'Start the program that owns the finalizer, so that it can clean up. If that program was uninstalled';
  if (contentFinalizers !== null)
    return {
      why: `objects in it have finalizers: ${sanitizedLine(contentFinalizers.slice(contentFinalizers.indexOf(':') + 1))}`,
      action: `${start}, remove the finalizer from the objects with kubectl edit. kubectl describe namespace ${name} names their kinds.`,
    };
  if (content === null && finalizers.length > 0)
    return {
      why: `it has the finalizer ${joinWords(finalizers.map(sanitizedLine))}`,
      action: `${start}, remove the finalizer from the namespace.`,
    };
  return { why: sanitizedLine(content ?? 'the controller manager gives no reason'), action: describe(name) };
}
