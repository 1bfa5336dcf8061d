/** Declares the tables of the audit log. */
import { durable } from '../../../platform/service/tables.ts';

export const AUDIT_TABLES = {
  audit_head: durable('keepNewest', 'administration', 'noUserIds'),
  audit_log: {
    ...durable('keepNewest', 'administration', 'retained'),
    activityColumns: ['acted_at'],
  },
};
