import * as z from 'zod';
import { nearest } from '../../model/nearest.ts';
import { readGoYaml } from '../yaml/go-yaml.ts';
import { formatPath } from '../yaml/path.ts';

// The fields and rules of audit.k8s.io/v1. Source: pkg/apis/audit/v1 and pkg/apis/audit/validation of k8s.io/apiserver. Optional fields also accept null here,
// because the API server reads null as a missing field.

function fields<S extends z.ZodRawShape>(shape: S) {
  const known = Object.keys(shape);
  const advice = (key = ''): string => {
    const near = nearest(key, known);
    return near === undefined ? `the fields here are ${known.join(', ')}` : `did you mean ${near}?`;
  };
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `is not a field; ${advice(issue.keys[0])}`
        : `is not a map; write one with the fields ${known.join(', ')}`,
  });
}

function oneOf(...known: [string, ...string[]]) {
  return z.enum(known, {
    error: ({ input }) => `${input === undefined ? 'is missing' : 'is not possible here'}; use ${known.join(' or ')}`,
  });
}

const listOf = <T extends z.ZodType>(item: T) => z.array(item, 'is not a list; write one, such as [a, b]').nullish();
const text = z.string('is not text; put it in quotes');
const texts = listOf(text.nullable());
const omitManagedFields = z.boolean('is not true or false; write one of them, without quotes').nullish();
const omitStages = listOf(oneOf('RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'));
const has = (list: readonly unknown[] | null | undefined): boolean => (list?.length ?? 0) > 0;

const GroupResources = fields({
  group: text.regex(/^(?:\*|[a-z0-9.-]*)$/, 'is not an API group; write it without a version, such as apps').nullish(),
  resources: texts,
  resourceNames: texts,
}).refine(({ resources, resourceNames }) => has(resources) || !has(resourceNames), {
  path: ['resourceNames'],
  error: 'needs resources; add them, such as resources: [configmaps]',
});

const Rule = fields({
  level: oneOf('None', 'Metadata', 'Request', 'RequestResponse'),
  users: texts,
  userGroups: texts,
  verbs: texts,
  resources: listOf(GroupResources),
  namespaces: texts,
  nonResourceURLs: listOf(
    text.regex(/^(?:\/[^*]*\*?|\*)$/, 'is not a URL path; begin it with /, and use * only at its end'),
  ),
  omitStages,
  omitManagedFields,
}).refine(
  ({ nonResourceURLs, resources, namespaces }) => !has(nonResourceURLs) || !(has(resources) || has(namespaces)),
  {
    path: ['nonResourceURLs'],
    error: 'cannot be combined with resources or namespaces; write two rules',
  },
);

const NO_RULES = 'lists no rule; write at least one, such as rules: [{ level: Metadata }]';

const Policy = fields({
  apiVersion: oneOf('audit.k8s.io/v1'),
  kind: oneOf('Policy').nullish(),
  metadata: z.unknown().optional(),
  rules: z.array(Rule, NO_RULES).min(1, NO_RULES),
  omitStages,
  omitManagedFields,
});

/**
 * Returns the problems of an audit policy, in line order. `content` must be valid YAML. An unknown field counts as a problem, because the API server drops it
 * with only a warning. A rule with a misspelt field would then match more requests than intended.
 */
export function auditPolicyProblems(content: string): { line: number; text: string }[] {
  const [policy, second] = readGoYaml(content);
  if (policy === undefined) return [{ line: 1, text: 'is empty; write a Policy of audit.k8s.io/v1' }];
  const problems = (Policy.safeParse(policy.value).error?.issues ?? []).map((issue) => {
    const own = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
    const path = issue.code === 'unrecognized_keys' ? [...own, ...issue.keys.slice(0, 1)] : own;
    return { line: policy.lineOf(path), text: `${formatPath(path)}: ${issue.message}` };
  });
  if (second !== undefined)
    problems.push({
      line: second.lineOf([]),
      text: 'is a second document, which the API server ignores; keep all rules in one',
    });
  return problems.sort((a, b) => a.line - b.line);
}
