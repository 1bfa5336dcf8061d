/** Declares the table of applications. */
import { durable } from '../../../platform/service/tables.ts';

export const APPLICATION_TABLES = {
  applications: durable('custom', 'applications', 'erasedByCode'),
};
