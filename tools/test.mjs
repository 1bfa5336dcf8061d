/** `npm test` and the other test commands. Runs setup and then the test runner in test/. */
import { setup } from './setup.mjs';

setup({ dev: true, server: !process.argv.includes('fast') });
await import('./test/main.ts');
