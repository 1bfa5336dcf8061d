/** Builds the SDK and the web client before or while the server starts. gateways/rest/build-page.ts answers browsers meanwhile. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { areClientsBuilt, ROOT, WEB_STATUS } from './setup.mjs';

const LOG = join(ROOT, '.parley/web-build.log');
/** Lets the server start first on few cores, without starving the build on a busy machine. */
const BUILDER_NICENESS = 5;

/** If the server exits first, the build finishes, so that the next start can use it. */
export function buildClientsInBackground() {
  if (areClientsBuilt()) return;
  process.stderr.write('Building the web client in the background ...\n');
  const builder = startBuilder();
  builder.unref();
  try {
    if (builder.pid !== undefined) setPriority(builder.pid, getPriority() + BUILDER_NICENESS);
  } catch {
    // The priority cannot be lowered any further.
  }
}

/** Also resolves if the build fails, because the APIs work without the web client. */
export async function buildClientsAndWait() {
  if (areClientsBuilt()) return;
  process.stderr.write('Building the web client before the server starts, to save memory ...\n');
  await new Promise((resolve) => startBuilder().once('close', resolve));
}

function startBuilder() {
  // The server must find the status even if the builder starts late.
  writeFileSync(WEB_STATUS, 'building');
  const log = openSync(LOG, 'w');
  const builder = spawn(process.execPath, [join(ROOT, 'tools/setup.mjs'), '--no-server'], {
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  builder.once('error', (error) => reportFailure(error.message));
  builder.once('exit', (code, signal) => {
    if (code === 0) process.stderr.write('The web client is built.\n');
    // Ctrl-C also reaches the builder.
    else if (signal !== 'SIGINT') reportFailure(signal ?? `exit code ${code}`);
  });
  return builder;
}

function reportFailure(cause) {
  try {
    process.stderr.write(readFileSync(LOG));
    writeFileSync(WEB_STATUS, 'failed');
  } catch (error) {
    // An uncaught error, for example on a full disk, would stop the server.
    process.stderr.write(`${error.message}\n`);
  }
  process.stderr.write(
    `The web client could not be built (${cause}). The APIs keep working. Fix the cause and run npm run build; the server needs no restart.\n`,
  );
}
