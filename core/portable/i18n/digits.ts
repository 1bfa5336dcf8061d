/** Badges and durations have Latin digits, so formatted times and numbers use them too. The default is the device's locale. */
export function withLatinDigits(locale?: string): string | undefined {
  const { locale: tag, numberingSystem } = new Intl.NumberFormat(locale).resolvedOptions();
  return !numberingSystem || numberingSystem === 'latn'
    ? locale
    : `${tag.split('-u-')[0]}-u-nu-latn`;
}
