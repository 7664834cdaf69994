// Kubernetes, Ansible and many other programs read YAML 1.1. In YAML 1.1, far more unquoted words are numbers, booleans or dates than in YAML 1.2.

/**
 * Unquoted words that Kubernetes' YAML parser does not read as strings. The parser removes underscores first, and then accepts all number formats of Go:
 * `1_000`, `0o17`, `-0b1`, `0X1F`.
 */
const kubernetes = [
  '~|[Nn]ull|NULL|',
  '[Yy]|[Yy]es|YES|[Tt]rue|TRUE|[Oo]n|ON',
  '[Nn]|[Nn]o|NO|[Ff]alse|FALSE|[Oo]ff|OFF',
  '<<',
  '[-+]?\\.(?:inf|Inf|INF)|\\.nan|\\.NaN|\\.NAN',
  '(?:[-+]|(?=[0-9.]))(?=[_.]*[0-9])[0-9_]*(?:\\.[0-9_]*)?(?:[eE]_*(?:[-+]_*)?[0-9][0-9_]*)?',
  '(?:[-+]_*)?0_*(?:[bB]_*[01][01_]*|[oO]_*[0-7][0-7_]*|[xX]_*[0-9a-fA-F][0-9a-fA-F_]*)',
];

/** Unquoted words that Kubernetes reads as strings, but some other YAML parsers do not. Examples are dates, and times that are read as base-60 numbers. */
const others = [
  '=',
  '[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:(?:[Tt]|[ \\t]+)[0-9]{1,2}:[0-9]{1,2}:[0-9]{1,2}(?:\\.[0-9]+)?(?:[ \\t]*(?:Z|[-+][012]?[0-9](?::[0-9]{2})?))?)?',
  '[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\\.[0-9_]*)?',
  '[-+]?0[bx]_+',
  '[-+]?(?:[0-9][0-9_]*)?(?:\\.[0-9_]*|(?:\\.[0-9_]*)?[eE][-+]?[0-9]+)',
];

function oneOf(forms: readonly string[]): RegExp {
  return new RegExp(`^(?:${forms.join('|')})$`);
}

/** An unquoted word that some YAML parsers do not read as a string. It is written back unchanged. */
class Word {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
  toString(): string {
    return this.text;
  }
}

function wordOf(test: RegExp) {
  return {
    tag: 'tag:yaml.org,2002:value',
    default: true as const,
    test,
    resolve: (text: string) => new Word(text),
    // `identify` selects the values that this YAML tag writes without quotes. Besides each `Word`, these are the numbers, booleans and nulls that keelson adds
    // to an existing file.
    identify: (value: unknown) =>
      value === null || value instanceof Word || typeof value === 'number' || typeof value === 'boolean',
    stringify: ({ value }: { value: unknown }) => String(value),
  };
}

const forAnybody = wordOf(oneOf([...kubernetes, ...others]));
const forKubernetes = wordOf(oneOf(kubernetes));

/** Options of the package `yaml` for files that other programs read too. */
export const yaml11 = {
  /** Options for writing new files. They quote each string that some parser would read as another type. */
  write: { lineWidth: 0, compat: [forAnybody] },
  /** Options for changing an existing file. They quote new strings like `write` does, and leave all existing values unchanged. */
  change: { schema: 'failsafe', customTags: [forAnybody] },
  /**
   * Options for reading plain data. Unquoted words such as `yes` or `1_000` are not read as strings, because Kubernetes does not read them as strings either.
   */
  read: { stringKeys: true, customTags: <Tag>(tags: Tag[]) => [...tags, forKubernetes] },
};
