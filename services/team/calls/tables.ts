/** Declares the table of calls. */
import { durable } from '../../../platform/service/tables.ts';

export const CALL_TABLES = {
  calls: durable('discard', 'recreated', 'erasedByCode'),
};
