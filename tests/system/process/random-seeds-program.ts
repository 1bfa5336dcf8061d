/**
 * Starts background marking, and prints the first random number and the hash seed of each context, thread and child
 * process. Reading a hash seed needs --expose-internals.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { runInNewContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import {
  getMarkingState,
  prepareBackgroundMarking,
  setBackgroundMarking,
} from '../../../platform/system/background-marking.ts';

const SAMPLE = `({
  random: Math.random(),
  hashSeed: process.getBuiltinModule('module').createRequire('/')('internal/test/binding').internalBinding('v8').getHashSeed().toString(),
})`;

async function startThread(): Promise<() => Promise<unknown>> {
  const code = `const { parentPort } = process.getBuiltinModule('worker_threads');
    parentPort.once('message', () => parentPort.postMessage(${SAMPLE}));
    parentPort.postMessage('ready');`;
  const thread = new Worker(code, { eval: true });
  await once(thread, 'message');
  return async () => {
    thread.postMessage('sample');
    return ((await once(thread, 'message')) as unknown[])[0];
  };
}

function sampleChild(): unknown {
  const args = [...process.execArgv, '--print', `JSON.stringify(${SAMPLE})`];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
}

prepareBackgroundMarking();
const earlier = await startThread();
setBackgroundMarking(true);
const [later, last] = [await startThread(), await startThread()];
const samples = {
  main: runInNewContext(SAMPLE, { process, Math }) as unknown,
  newContext: { random: runInNewContext('Math.random()') as unknown },
  earlierThread: await earlier(),
  laterThread: await later(),
  lastThread: await last(),
  child: sampleChild(),
};
process.stdout.write(JSON.stringify({ state: getMarkingState(), samples }));
