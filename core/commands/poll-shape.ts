/**
 * The facts that the broker needs to enforce a poll's rules without decoding its body. A shape is one byte in commands
 * and rows: the number of options in the low four bits, plus 16 for multiple choice. 0 means that there is no poll.
 */
const MULTIPLE = 16;

export function toPollShape(
  poll: { readonly options: readonly string[]; readonly multiple: boolean } | undefined,
): number {
  return poll === undefined ? 0 : poll.options.length + (poll.multiple ? MULTIPLE : 0);
}

export function getOptionCount(shape: number): number {
  return shape % MULTIPLE;
}

export function isMultipleChoice(shape: number): boolean {
  return shape >= MULTIPLE;
}
