/** A day with the app, from an invitation to a restart without a network. `CHAPTER` selects one chapter. */
import { jest } from '@jest/globals';
import { chapter } from './day.ts';

const CHAPTERS = [
  'joining',
  'talking',
  'threads',
  'media',
  'people',
  'guests',
  'sharing',
  'encryption',
  'family',
  'lost-devices',
  'failures',
  'offline',
];

const selected = process.env['CHAPTER'] as string | undefined;

for (const name of selected?.split(',') ?? CHAPTERS)
  chapter(name, () => void jest.requireActual(`./day/${name}.ts`), {
    signedIn: name !== 'joining',
  });
