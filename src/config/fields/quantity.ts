/** A Kubernetes quantity of whole bytes: `2Gi`, `8G`, `2147483648`. */
export const quantityPattern = /^(0|[1-9]\d{0,15})(Ki|Mi|Gi|Ti|k|M|G|T)?$/;

const factors: Readonly<Record<string, number>> = {
  '': 1,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
};

/** Returns a size in the largest binary unit that gives a whole number: `8Gi`. */
export function quantityText(bytes: number): string {
  const unit = (['Ti', 'Gi', 'Mi', 'Ki'] as const).find((name) => bytes % (factors[name] ?? 1) === 0 && bytes > 0);
  return unit === undefined ? String(bytes) : `${bytes / (factors[unit] ?? 1)}${unit}`;
}

/** Returns a quantity in bytes; null when the text does not match `quantityPattern`, or when the number is too large to be exact. */
export function parseQuantity(text: string): number | null {
  const match = quantityPattern.exec(text);
  if (match === null) return null;
  const bytes = Number(match[1]) * (factors[match[2] ?? ''] ?? Number.NaN);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

const anyQuantity = /^([+-]?)(\d*\.?\d*)(?:[eE]([+-]?\d+)|([KMGTPE])i|([numkMGTPE]))?$/;

/** Returns the value of any text that Kubernetes reads as a quantity, such as `250m`, `1.5Gi` or `1e3`; null for other texts. The value may be rounded. */
export function quantityValue(text: string): number | null {
  const match = text === '' ? null : anyQuantity.exec(text);
  if (match === null) return null;
  const [, sign, digits, exponent = '0', binary = ' ', decimal = ' '] = match;
  const unit = 1024 ** ' KMGTPE'.indexOf(binary) * 1000 ** ('num kMGTPE'.indexOf(decimal) - 3);
  return (Number(`${sign}${digits}`) || 0) * 10 ** Number(exponent) * unit;
}
