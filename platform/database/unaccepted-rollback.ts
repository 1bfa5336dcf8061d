/**
 * The SQL condition that the database went back in time and the operator has not accepted the loss. Permanent deletion
 * waits meanwhile, because the lost changes may include legal holds and references to files.
 */
export const HAS_UNACCEPTED_ROLLBACK = `exists (select from losses where kind = 'database' and accepted_at is null)`;
