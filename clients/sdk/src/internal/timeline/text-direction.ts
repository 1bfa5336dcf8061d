const RTL_WORD = /[\p{sc=Arabic}\p{sc=Hebrew}][\p{L}\p{M}]*/gu;
const OTHER_WORD = /(?<![\p{L}\p{M}])(?![\p{sc=Arabic}\p{sc=Hebrew}])\p{L}/gu;

/** `auto` follows the first letter, which scrambles an Arabic sentence that starts with a Latin word such as "iPhone". */
export function getTextDirection(text = ''): 'rtl' | 'auto' {
  const rtlWords = text.match(RTL_WORD)?.length ?? 0;
  return rtlWords > 0 && rtlWords > (text.match(OTHER_WORD)?.length ?? 0) ? 'rtl' : 'auto';
}
