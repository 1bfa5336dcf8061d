/** Tests must wait for conditions instead of sleeping. A fixed sleep is too short on a busy machine and wastes time everywhere else. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { parseSync, Visitor, type Argument, type CallExpression } from 'oxc-parser';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const LIMIT_MS = 200;
const TEST_CODE = /^tests\/|\.test\.tsx?$|-contract\.ts$|\/(test|testing|test-kit)(\/|\.ts$)/;
/** The test runner, the two wait helpers and the benchmarks are allowed to sleep. */
const EXEMPT =
  /^tools\/test\/mocha-process\.ts$|^core\/testing\/(wait-for|deliberate-pause)\.ts$|bench\.ts$/;

describe('fixed sleeps', () => {
  it(`no test sleeps for ${LIMIT_MS} ms or more, or for a computed time`, () => {
    const paths = listSources('.').filter((path) => TEST_CODE.test(path) && !EXEMPT.test(path));
    assert.ok(paths.length > 300, `only ${paths.length} files`);
    const found = paths.flatMap((path) =>
      findLongSleeps(path, readFileSync(join(ROOT, path), 'utf8')).map(
        (call) => `${path}: ${call}`,
      ),
    );
    const advice =
      "Use waitFor, an injected clock, or deliberatePause if the pause is the test's input";
    assert.ok(found.length === 0, `${advice}:\n${found.join('\n')}`);
  }).timeout(60_000);

  it('the check recognizes each way to sleep', () => {
    const count = (code: string): number =>
      findLongSleeps('a.ts', `import { setTimeout as nap } from 'node:timers/promises'; ${code}`)
        .length;
    for (const code of [
      'await nap(200)',
      'const WAIT_MS = 150; await nap(WAIT_MS * 2)',
      'await page.waitForTimeout(1_000)',
      'await new Promise((done) => setTimeout(done, 500))',
      'await new Promise((done) => { setTimeout(() => done(true), 500); })',
      'const pause = (ms) => new Promise((done) => setTimeout(done, ms))',
    ])
      assert.equal(count(code), 1, code);
    for (const code of [
      'const POLL_MS = 50; await nap(POLL_MS + 100)',
      'await new Promise((done) => setTimeout(done))',
      'const watchdog = setTimeout(() => child.kill(), 30_000)',
      "await deliberatePause(5_000, 'the length of the outage')",
    ])
      assert.equal(count(code), 0, code);
  });
});

/** Returns the source text of every sleep, except those that are known to be shorter than the limit. */
function findLongSleeps(path: string, text: string): string[] {
  if (!/setTimeout|waitForTimeout/.test(text)) return [];
  const { program, module } = parseSync(path, text);
  const source = (node: { start: number; end: number }): string => text.slice(node.start, node.end);
  const sleepNames = module.staticImports
    .filter(({ moduleRequest }) => moduleRequest.value.endsWith('timers/promises'))
    .flatMap(({ entries }) => entries.filter(({ importName }) => importName.name === 'setTimeout'))
    .map(({ localName }) => localName.value);
  const constants = new Map<string, Argument>();
  const resolvers = new Set<string>();
  const calls: CallExpression[] = [];
  new Visitor({
    VariableDeclarator({ id, init }) {
      if (id.type === 'Identifier' && /^[A-Z_]+$/.test(id.name) && init !== null)
        constants.set(id.name, init);
    },
    NewExpression({ callee, arguments: [executor] }) {
      if (source(callee) !== 'Promise' || executor?.type !== 'ArrowFunctionExpression') return;
      const [resolve] = executor.params;
      if (resolve?.type === 'Identifier') resolvers.add(resolve.name);
    },
    CallExpression: (call) => void calls.push(call),
  }).visit(program);

  const getDuration = ({
    callee,
    arguments: [first, second],
  }: CallExpression): Argument | undefined => {
    const name = source(callee);
    if (sleepNames.includes(name) || name.endsWith('.waitForTimeout')) return first;
    if (name !== 'setTimeout' || first === undefined) return undefined;
    // A timer counts as a sleep if it resolves a promise. Other timers are watchdogs or are used to inject faults.
    const [, callback = ''] = /^(?:\(\) => )?(\w+)/.exec(source(first)) ?? [];
    return resolvers.has(callback) ? second : undefined;
  };
  const evaluate = (node: Argument | undefined): number => {
    if (node?.type === 'Literal') return Number(node.value);
    if (node?.type === 'Identifier') return evaluate(constants.get(node.name));
    if (node?.type !== 'BinaryExpression' || node.left.type === 'PrivateIdentifier')
      return Infinity;
    if (node.operator === '+') return evaluate(node.left) + evaluate(node.right);
    return node.operator === '*' ? evaluate(node.left) * evaluate(node.right) : Infinity;
  };
  return calls
    .filter((call) => getDuration(call) !== undefined && !(evaluate(getDuration(call)) < LIMIT_MS))
    .map(source);
}

function listSources(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (!entry.isDirectory()) return /\.tsx?$/.test(path) ? [path] : [];
    return /^(node_modules|dist.*|data|gen|\..*)$/.test(entry.name) ? [] : listSources(path);
  });
}
