/** The program that `npm start` runs. */
import { runServer } from './run.ts';

await runServer('parley', process.argv.slice(2));
