import type { JsonSchema } from '../json-schema.ts';
import { flow } from './flow.ts';

/** Values of fields, by name. The value of a section is an object with the values of its fields. */
export type Given = Readonly<Record<string, unknown>>;

/**
 * Returns the YAML lines for the fields of a section, each below a comment with its purpose. A field without a value is commented out, and shows its default or
 * an example. No space follows its `#`, so removing the `#` sets the field. `dead` is the prefix of every line when the whole section is commented out.
 */
export function fieldLines(section: JsonSchema, given: Given | undefined, indent: string, dead = ''): string[] {
  return Object.entries(section.properties ?? {}).flatMap(([key, field]) => {
    const value = given?.[key];
    const hash = value === undefined && dead === '' ? '#' : '';
    // In a section that is commented out, the # of every line is in the same column as the # before the section's name.
    const [live, inner] = dead === '' ? [indent, `${indent}  `] : [`${dead}${indent}`, `${indent}  `];
    const prose = wrapped(field.description ?? '', 100 - live.length).map((text) => `${live}# ${text}`);
    if (field.properties === undefined) {
      const example = value === undefined && isExample(field) ? '  # an example' : '';
      return [...prose, `${live}${hash}${key}: ${flow(value ?? shownValue(field))}${example}`];
    }
    const header = `${live}${hash}${key}:`;
    if (value !== undefined) return [...prose, header, ...fieldLines(field, value as Given, inner)];
    const [deadAt, from] = dead === '' ? [`${indent}#`, '  '] : [dead, inner];
    if (field.required !== undefined) {
      // Every line of the section gets a `#`, and each optional field gets a second one. Removing one `#` from every line thus sets only the required fields.
      const needed = fieldLines(field, field.examples?.[0] as Given, from);
      return [...prose, header, ...needed.map((line) => `${deadAt}${line}`)];
    }
    return [...prose, header, ...fieldLines(field, undefined, from, deadAt)];
  });
}

/** Returns the YAML lines for the given values alone, without comments. */
export function valueLines(given: Given, indent: string): string[] {
  return Object.entries(given).flatMap(([key, value]) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? [`${indent}${key}:`, ...valueLines(value as Given, `${indent}  `)]
      : [`${indent}${key}: ${flow(value)}`],
  );
}

function shownValue(field: JsonSchema): unknown {
  if (field.properties !== undefined) {
    return Object.fromEntries(Object.entries(field.properties).map(([key, inner]) => [key, shownValue(inner)]));
  }
  return isExample(field) ? field.examples?.[0] : field.default;
}

/** Whether the field is shown with an example, because its default is missing or empty. */
function isExample({ default: preset, examples }: JsonSchema): boolean {
  const isEmpty = preset === undefined || (typeof preset === 'object' && Object.keys(preset ?? {}).length === 0);
  return isEmpty && examples?.[0] !== undefined;
}

export function wrapped(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
