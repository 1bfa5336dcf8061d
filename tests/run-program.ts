/** Lets tests run the programs that are normally started by hand with `npm run sim`, `fuzz`, `nemesis` and `conformance`. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const OUTPUT_BYTES_MAX = 64 << 20;

/** Runs `tests/<path>` and returns its output. If the program does not exit with code 0, rejects with the output. */
export function runProgram(path: string, flags: string): Promise<string> {
  const args = [fileURLToPath(new URL(path, import.meta.url)), ...flags.split(' ')];
  return new Promise((resolve, reject) => {
    execFile(process.execPath, args, { maxBuffer: OUTPUT_BYTES_MAX }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`tests/${path} ${flags} failed:\n${(stderr + stdout).slice(-5000)}`));
    });
  });
}
