/** Lets tests run the programs that are normally started by hand with `npm run sim`, `fuzz`, `nemesis` and `conformance`. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { scaleSoakLoop } from '../core/testing/soak.ts';

const OUTPUT_BYTES_MAX = 64 << 20;
/** The flags that set the length of a loop, which the soak tier scales. */
const LOOP_FLAG = /--(faults|kills|cuts|inputs) (\d+)/g;

/** Runs `tests/<path>` and returns its output. If the program does not exit with code 0, rejects with the output. */
export function runProgram(path: string, fullFlags: string): Promise<string> {
  const flags = fullFlags.replace(
    LOOP_FLAG,
    (_, name: string, count: string) => `--${name} ${scaleSoakLoop(Number(count), name)}`,
  );
  const args = [fileURLToPath(new URL(path, import.meta.url)), ...flags.split(' ')];
  return new Promise((resolve, reject) => {
    execFile(process.execPath, args, { maxBuffer: OUTPUT_BYTES_MAX }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`tests/${path} ${flags} failed:\n${(stderr + stdout).slice(-5000)}`));
    });
  });
}
