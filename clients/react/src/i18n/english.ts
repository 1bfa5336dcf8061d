/** The components include English, so that they have text even if a language fails to download. */
import { compileCatalog } from './catalog.ts';
import messages from './messages/en.json' with { type: 'json' };

export const ENGLISH = compileCatalog('en', messages);
