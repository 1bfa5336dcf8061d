/** Declares the table of spam counts. */
import { temporary } from '../../../platform/service/tables.ts';

export const SPAM_TABLES = {
  spam_counts: temporary('cascade'),
};
