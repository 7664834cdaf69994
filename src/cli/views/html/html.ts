import { withoutSecrets } from '../../../model/redact.ts';
import { escapeControls } from '../human/text.ts';

/** Markup. Only {@link html} makes it, so no text from a report can become markup. */
class Markup {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  toString(): string {
    return this.#text;
  }
}

export type Html = Markup;

/** A value that a template may interpolate. `false`, `null` and `undefined` become empty text. The items of a list are concatenated. */
export type Content = Html | string | number | false | null | undefined | readonly Content[];

/**
 * Builds HTML from a template literal, and escapes every value that is not already `Html`. No other function may create `Html`. In a template, put attribute
 * values in double quotes, and never interpolate a URL into an attribute.
 */
export function html(literals: TemplateStringsArray, ...values: readonly Content[]): Html {
  return new Markup(literals.map((literal, n) => literal.replace(/\n +/g, '\n') + textOf(values[n])).join(''));
}

function textOf(value: Content): string {
  if (value === false || value === null || value === undefined) return '';
  if (value instanceof Markup) return value.toString();
  if (Array.isArray(value)) return value.map(textOf).join('');
  return (
    withoutSecrets(escapeControls(String(value)))
      // These characters reorder text, so they could make a diff appear to say something else.
      .replace(/\p{Bidi_Control}/gu, '�')
      .replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`)
  );
}
