/** Declares the table of drafts, saved messages and folders. */
import { durable } from '../../../platform/service/tables.ts';

export const USER_DATA_TABLES = {
  user_data: durable('custom', 'exported', 'cascade'),
};
