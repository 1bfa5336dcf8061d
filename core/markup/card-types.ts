/** The entity types of cards. Stored rows have the color in the type, not in a field of the entity. */
export const CARD_TYPES = [
  'card',
  'card_red',
  'card_yellow',
  'card_green',
  'card_blue',
  'card_purple',
] as const;

type CardType = (typeof CARD_TYPES)[number];

const NAMED: ReadonlyMap<string, CardType> = new Map([
  ['good', 'card_green'],
  ['warning', 'card_yellow'],
  ['danger', 'card_red'],
]);
/** Each type with the hue at which its range ends, in degrees. Red is at both ends of the circle. */
const HUES: readonly (readonly [CardType, number])[] = [
  ['card_red', 20],
  ['card_yellow', 70],
  ['card_green', 170],
  ['card_blue', 250],
  ['card_purple', 330],
];
/** A color whose channels differ by less than this is gray. */
const CHROMA_MIN = 40;

/** Returns the card that is closest to an attachment's `color`, or undefined if the value is not a color. */
export function toCardType(color: string): CardType | undefined {
  const name = color.trim().toLowerCase();
  // Slack's exports omit the `#`.
  const hex = /^#?([\da-f]{3}|[\da-f]{6})$/.exec(name)?.[1];
  if (hex === undefined)
    return NAMED.get(name) ?? CARD_TYPES.find((type) => type === `card_${name}`);
  const full = hex.length === 3 ? hex.replace(/./g, '$&$&') : hex;
  const [red = 0, green = 0, blue = 0] = Buffer.from(full, 'hex');
  if (Math.max(red, green, blue) - Math.min(red, green, blue) < CHROMA_MIN) return 'card';
  const angle = Math.atan2(Math.sqrt(3) * (green - blue), 2 * red - green - blue);
  const hue = ((angle * 180) / Math.PI + 360) % 360;
  return HUES.find(([, end]) => hue < end)?.[0] ?? 'card_red';
}
