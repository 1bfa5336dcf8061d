/** Logic that Parley's own web and mobile clients share. It can change in any release. */
export * from './ui/use-action.ts';
export * from './ui/use-request.ts';
