const anyQuantity = /^([+-]?)(\d*\.?\d*)(?:[eE]([+-]?\d+)|([KMGTPE])i|([numkMGTPE]))?$/;

/** Returns the value of any text that Kubernetes reads as a quantity, such as `250m`, `1.5Gi` or `1e3`; null for other texts. The value may be rounded. */
export function quantityValue(text: string): number | null {
  const match = text === '' ? null : anyQuantity.exec(text);
  if (match === null) return null;
  const [, sign, digits, exponent = '0', binary = ' ', decimal = ' '] = match;
  const unit = 1024 ** ' KMGTPE'.indexOf(binary) * 1000 ** ('num kMGTPE'.indexOf(decimal) - 3);
  return (Number(`${sign}${digits}`) || 0) * 10 ** Number(exponent) * unit;
}

/** Reads a quantity that the Kubernetes API has written. Returns 0 for any other text. */
export function readQuantity(text: string): number {
  return quantityValue(text) ?? 0;
}

/** Returns a size in the largest binary unit that gives a whole number: `8Gi`. */
export function quantityText(bytes: number): string {
  const power = [4, 3, 2, 1].find((n) => bytes > 0 && bytes % 1024 ** n === 0);
  return power === undefined ? String(bytes) : `${bytes / 1024 ** power}${' KMGT'[power]}i`;
}
