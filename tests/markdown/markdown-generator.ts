/** Writes seeded Markdown from the constructs that a message can represent. */
import type { Random } from '../../core/clock.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';

const WORDS =
  String.raw`retry a snake_case f(x) "quoted" naïve слово 日本語 합성곱 نص हिंदी first\_pass \*star\* \[x\] a\|b C:\dir R&amp;D &copy; &#35;1 2<3 it's`.split(
    ' ',
  );
const CODE = ['x', 'a ** b', '*ptr', 'list[0]', '__init__', '# note', '&amp;', String.raw`a\_b`];
/** Text that directly follows a closing delimiter. */
const SUFFIXES = ['', '', 's', '(CNN)', '/x', '를', '。', ',', '=1'];
const DEFINITION = '[guide]: https://example.com/guide';

export class MarkdownGenerator {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  writeDocument(): string {
    const blocks = [
      () => this.#writeParagraph(),
      () => `${this.#pick(['#', '##', '######'])} ${this.#writeLine()}${this.#pick(['', ' ##'])}`,
      () => `${this.#writeLine()}\n${this.#pick(['===', '---'])}`,
      () => this.#pick(['---', '* * *', '___']),
      () => this.#writeFence(),
      () => `Run\n\n    ${this.#pick(CODE)}\n      ${this.#pick(CODE)}`,
      () => this.#writeTable(),
      () => `> ${this.#writeLine()}\n${this.#writeLine()}`,
      () =>
        indent(
          '> ',
          '> ',
          this.#repeat(() => this.#writeNestedBlock(), '\n\n'),
        ),
      () => `Steps\n\n${this.#writeList(true)}`,
    ];
    return `${this.#repeat(() => this.#pick(blocks)(), '\n\n')}\n\nSee [guide].\n\n${DEFINITION}`;
  }

  #writeNestedBlock(): string {
    return this.#pick([
      () => this.#writeParagraph(),
      () => this.#writeFence(),
      () => this.#writeTable(),
    ])();
  }

  #writeList(isOuter: boolean): string {
    const marker = this.#pick(isOuter ? ['- ', '* ', '+   ', '1. ', '9) '] : ['- ', '1. ']);
    const endings = [
      () => '',
      () => `\n\n${this.#writeNestedBlock()}`,
      () => this.#pick(['\n', '\n\n']) + this.#writeList(false),
    ];
    const writeItem = (): string => this.#writeParagraph() + (isOuter ? this.#pick(endings)() : '');
    return this.#repeat(
      () => indent(marker, ' '.repeat(marker.length), writeItem()),
      this.#pick(['\n', '\n\n']),
    );
  }

  #writeTable(): string {
    const rules = this.#repeat(() => this.#pick(['---', ':--', ':-:', '--:']), ' ').split(' ');
    const gap = this.#pick(['', ' ']);
    const join = (cells: string[]): string =>
      `|${cells.map((cell) => gap + cell + gap).join('|')}|`;
    const writeRow = (): string =>
      join(rules.map(() => this.#pick([' ', '`a\\|b`', this.#writeLine()])));
    return [writeRow(), join(rules), this.#repeat(writeRow, '\n')].join('\n');
  }

  #writeFence(): string {
    const fence = this.#pick(['```', '~~~', '````']);
    const code = this.#repeat(
      () => this.#pick([...CODE, '> a', '- b']),
      this.#pick(['\n', '\n  ', '\n\n']),
    );
    return `${fence}${this.#pick(['', 'js', 'python'])}\n${code}\n${fence}`;
  }

  #writeParagraph(): string {
    return this.#repeat(() => this.#writeLine(), this.#pick(['\n', '  \n', ' \\\n']));
  }

  #writeLine(): string {
    const words = (): string => this.#repeat(() => this.#pick(WORDS), ' ');
    const code = (): string => this.#pick([`\`${this.#pick(CODE)}\``, '`` a`b ``']);
    const link = (): string =>
      this.#pick([
        `[${this.#pick([words(), '`send`', '**it**'])}](https://example.com/a_(b)_c)`,
        '![chart](https://example.com/a.png)',
        '[the *docs*][Guide]',
        '<https://example.com/a>',
      ]);
    const wrap = (sign: string, inner: string): string => sign + inner + sign;
    const spans = [
      words,
      code,
      link,
      () => 'https://example.com/_a_/b',
      () =>
        wrap(this.#pick(['*', '_', '**', '__', '***', '~~']), this.#pick([words, code, link])()),
      () =>
        wrap(this.#pick(['**', '~~']), `${words()} ${wrap(this.#pick(['_', '*']), words())} end`),
      () =>
        this.#pick(['', 'un']) + wrap(this.#pick(['*', '**', '~~']), 'file') + this.#pick(SUFFIXES),
      () => '**Yes**/**No**',
      () => 'a * b _ c',
    ];
    return this.#repeat(() => this.#pick(spans)(), this.#pick([' ', ', ']));
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random.unit() * choices.length)] as T;
  }

  #repeat(write: () => string, separator: string): string {
    return Array.from({ length: this.#pick([1, 2, 3]) }, write).join(separator);
  }
}

function indent(first: string, others: string, text: string): string {
  return first + text.replaceAll('\n', `\n${others}`);
}
