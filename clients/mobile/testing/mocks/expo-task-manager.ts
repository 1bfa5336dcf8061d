/** No test wakes the app for a task. */
export function defineTask(): void {}
