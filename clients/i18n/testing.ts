import { compileCatalog } from '../../core/portable/i18n/catalog.ts';
import { readMessages } from './read-messages.ts';

/** The components' English strings, for tests that import the sources without a build. */
export const ENGLISH = compileCatalog('en', readMessages('components', 'en'));
