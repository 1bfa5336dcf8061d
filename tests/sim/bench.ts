/** `npm run bench -- log-entries`. The load is so light that few messages share a marker. */
import { simulateScale } from './scale-world.ts';

const { message } = await simulateScale({ nodes: 3, usersPerNode: 12, sendSeconds: 15 });
process.stdout.write(JSON.stringify({ entriesPerMessage: message.entries }));
