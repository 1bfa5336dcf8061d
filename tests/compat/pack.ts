/** Packs a data directory and its key into the format used by the fixtures in this directory. Requires `tar`. */
import { spawn } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { constants, createBrotliCompress } from 'node:zlib';

const [, , from = '', to = ''] = process.argv;
const owners = ['--owner=0', '--group=0', '--numeric-owner'];
const tar = spawn('tar', ['--format=ustar', ...owners, '-C', from, '-cf', '-', 'data', 'data.key']);
const params = {
  [constants.BROTLI_PARAM_QUALITY]: constants.BROTLI_MAX_QUALITY,
  // Use a large window. PostgreSQL's databases are copies of each other, but are too far apart in the archive for the
  // default compression window.
  [constants.BROTLI_PARAM_LARGE_WINDOW]: 1,
  [constants.BROTLI_PARAM_LGWIN]: 26,
};
await pipeline(tar.stdout, createBrotliCompress({ params }), createWriteStream(to));
