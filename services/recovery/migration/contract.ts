/** Starts a stage of a migration, and returns the function that reports its finished items. */
export type StartStage = (label: string, total: number) => (count: number) => void;
