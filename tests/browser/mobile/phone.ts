/** Bundles a React Native app, and controls the process that runs it. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ROOT } from '../../manual/blocks.ts';
import type { Reply } from './phone-process.ts';

/** `project` has an installed SDK. The exports of `entry` become globals on the phone, and `App` is rendered. */
export async function bundleApp(project: string, entry: string): Promise<string> {
  const [input, file] = [join(project, 'entry.ts'), join(project, 'bundle.mjs')];
  writeFileSync(input, entry);
  symlinkSync(join(ROOT, 'node_modules/react'), join(project, 'node_modules/react'));
  const isNative = (id: string): boolean => /^(expo|react-native)(-|$)/.test(id);
  await build({
    input,
    tsconfig: false,
    external: /^(@parley\/|react($|\/))/,
    plugins: [
      {
        name: 'native-modules',
        resolveId: (id) => (isNative(id) ? id : undefined),
        load: (id) => (isNative(id) ? `module.exports = nativeModules['${id}']` : undefined),
      },
    ],
    output: { file },
  });
  return file;
}

export class Phone {
  readonly #folder: string;
  #child: ChildProcess | undefined;

  constructor(parent: string) {
    this.#folder = mkdtempSync(join(parent, 'phone-'));
  }

  /** Kills the running app first. The phone's files stay. */
  async launch(bundle: string): Promise<void> {
    await this.kill();
    const options = { cwd: this.#folder, execArgv: ['--disable-warning=ExperimentalWarning'] };
    this.#child = fork(join(import.meta.dirname, 'phone-process.ts'), [bundle], options);
    await this.#readReply();
  }

  async kill(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit');
    this.#child = undefined;
  }

  evaluate(expression: string): Promise<unknown> {
    this.#child?.send(expression);
    return this.#readReply();
  }

  async waitFor(expression: string, expected: RegExp): Promise<void> {
    let seen = '';
    await waitFor(
      async () => expected.test((seen = String(await this.evaluate(expression)))),
      () => `${expected} in ${expression}, but saw ${seen}`,
    );
  }

  see(text: RegExp): Promise<void> {
    return this.waitFor('screen.textContent', text);
  }

  async tap(title: RegExp): Promise<void> {
    await this.see(title);
    await this.evaluate(
      `[...screen.querySelectorAll('button')].find((b) => ${title}.test(b.textContent)).click()`,
    );
  }

  /** Searches the bytes of the databases. */
  hasOnDisk(text: string): boolean {
    const names = readdirSync(this.#folder).filter((name) => name.endsWith('.db'));
    return names.some((name) => readFileSync(join(this.#folder, name)).includes(text));
  }

  #readReply(): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error('the app crashed'));
      this.#child?.once('exit', onExit).once('message', ({ value, error }: Reply) => {
        this.#child?.off('exit', onExit);
        if (error === undefined) resolve(value);
        else reject(new Error(error));
      });
    });
  }
}
