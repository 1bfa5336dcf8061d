/** Keeps text valid while a model's tokens are appended to it. */

const INVALID = /[^\P{Cc}\t\n]|(?![\ud800-\udbff]$)[\ud800-\udfff]/gu;

/**
 * Removes control characters and lone surrogates, for which the server would reject the whole answer. A final high
 * surrogate stays, because the next token may complete it.
 */
export function dropInvalidCharacters(text: string): string {
  return text.replace(INVALID, '');
}

/** A token or a slice can end between the two halves of a surrogate pair. */
export function dropHalfCharacter(text: string): string {
  return text.replace(/[\ud800-\udbff]$/, '');
}
