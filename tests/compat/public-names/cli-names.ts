/** Collects the commands and flags of `parley`, and the keys in their JSON output. */
import { mock } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import type { CallExpression, Node, SourceFile } from 'typescript/ast';
import {
  isCallExpression,
  isFunctionDeclaration,
  isIdentifier,
  isPropertyAccessExpression,
} from 'typescript/ast/is';
import { TypeFlags, type Checker, type Project } from 'typescript/sync';
import { PropertyPaths } from './type-checker.ts';

export interface CliCommand {
  /** For example, `parley user list`. Each alias of a command has its own entry. */
  readonly name: string;
  readonly flags: readonly string[];
  /** The location of its `.action(…)` call. */
  readonly action: { readonly file: string; readonly line: number } | undefined;
}

/** Builds the real command tree without running a command. Can be called only once per process. */
export async function loadCommands(): Promise<readonly CliCommand[]> {
  const actions = new Map<Command, CliCommand['action']>();
  const action = mock.method(Command.prototype, 'action', function record(this: Command) {
    const frames = new Error('caller').stack?.matchAll(/(file:\/\/\S+):(\d+):\d+/g) ?? [];
    const [, url = '', line] = [...frames].find((one) => one[1] !== import.meta.url) ?? [];
    actions.set(this, { file: fileURLToPath(url), line: Number(line) });
    return this;
  });
  const parse = mock.method(Command.prototype, 'parseAsync', () => Promise.resolve());
  try {
    await import('../../../cli/main.ts');
    const list = (command: Command, prefix: string): CliCommand[] =>
      [command.name(), ...command.aliases()].flatMap((word) => [
        { name: `${prefix}${word}`, flags: listFlags(command), action: actions.get(command) },
        ...command.commands.flatMap((child) => list(child, `${prefix}${word} `)),
      ]);
    return list(parse.mock.calls[0]?.this as Command, '');
  } finally {
    action.mock.restore();
    parse.mock.restore();
  }
}

export function listFlags({ options }: Command): string[] {
  return options.flatMap(({ short, long, argChoices = [] }) =>
    [short, long, ...argChoices.map((choice) => `${long}=${choice}`)].flatMap((flag) => flag ?? []),
  );
}

/** The keys come from the type of the value that the command prints. */
export function listJsonKeys(
  { name, action }: CliCommand,
  { program, checker }: Project,
): string[] {
  const source = action && program.getSourceFile(action.file);
  if (source === undefined) return [];
  const handler = collectCalls(source).find(
    ({ expression }) =>
      isPropertyAccessExpression(expression) &&
      expression.name.text === 'action' &&
      source.text.slice(0, expression.end).split('\n').length === action?.line,
  )?.arguments[0];
  if (handler === undefined) return [];
  const paths = new PropertyPaths(checker);
  return findReachableCalls(handler, source)
    .flatMap((call) => findPrintedValue(call, checker) ?? [])
    .flatMap((value) => paths.list(checker.getTypeAtLocation(value)))
    .map((path) => `${name} ${path}`);
}

/**
 * Recognizes the output functions by their signatures, so that they can be renamed:
 * `(value: unknown) => string` and `(options: { json }, value: unknown, …)`.
 */
function findPrintedValue(call: CallExpression, checker: Checker): Node | undefined {
  const signature = isIdentifier(call.expression) && checker.getResolvedSignature(call);
  if (!signature) return undefined;
  const [first, second] = [0, 1].map((i) => checker.getParameterType(signature, i));
  if (first === undefined) return undefined;
  if (first.flags === TypeFlags.Unknown) {
    const returnsText = checker.getReturnTypeOfSignature(signature)?.flags === TypeFlags.String;
    return returnsText ? call.arguments[0] : undefined;
  }
  if (second?.flags !== TypeFlags.Unknown) return undefined;
  return checker.getPropertyOfType(first, 'json') && call.arguments[1];
}

/** Returns the calls in `start` and in any functions in the same file that it calls. */
function findReachableCalls(start: Node, source: SourceFile): CallExpression[] {
  const functions = source.statements.filter(isFunctionDeclaration);
  const visited = new Set([start]);
  for (const node of visited)
    for (const { expression } of collectCalls(node))
      for (const one of functions)
        if (isIdentifier(expression) && one.name?.text === expression.text) visited.add(one);
  return [...visited].flatMap((node) => collectCalls(node));
}

function collectCalls(node: Node, calls: CallExpression[] = []): CallExpression[] {
  if (isCallExpression(node)) calls.push(node);
  node.forEachChild((child) => void collectCalls(child, calls));
  return calls;
}
