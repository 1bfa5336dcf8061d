/** Limits a realm to the built-ins that the app's version of Hermes has. */

/** Node has these, and neither Hermes, React Native nor Expo provides them. */
export const MISSING_GLOBALS: readonly string[] = [
  'Array.prototype.toSorted',
  'BroadcastChannel',
  'Intl.DisplayNames',
  'Intl.DurationFormat',
  'Intl.ListFormat',
  'Intl.Locale',
  'Intl.PluralRules',
  'Intl.RelativeTimeFormat',
  'Intl.Segmenter',
  'localStorage',
  'sessionStorage',
  'WebAssembly',
];

export const MISSING_ENCODINGS: readonly string[] = [
  'big5',
  'euc-jp',
  'euc-kr',
  'gb18030',
  'gbk',
  'iso-2022-jp',
  'shift_jis',
];

export function restrictToHermes(realm: object): void {
  for (const path of MISSING_GLOBALS) {
    const names = path.split('.');
    const last = names.pop() ?? '';
    const owner = names.reduce((parent, name) => Reflect.get(parent, name) as object, realm);
    Reflect.deleteProperty(owner, last);
  }
  Object.defineProperty(realm, 'TextDecoder', {
    value: HermesTextDecoder,
    writable: true,
    configurable: true,
  });
}

class HermesTextDecoder extends TextDecoder {
  constructor(...args: ConstructorParameters<typeof TextDecoder>) {
    super(...args);
    if (MISSING_ENCODINGS.includes(this.encoding))
      throw new RangeError(`Unknown encoding: ${args[0]}`);
  }
}
