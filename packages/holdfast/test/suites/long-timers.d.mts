export function withoutLongTimers<T>(work: () => Promise<T>, longMs?: number): Promise<T>;
