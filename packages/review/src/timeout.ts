/** Whether a key expires. `unknown`: it depends on a value that the analysis could not resolve. */
export type Timeout = 'yes' | 'no' | 'unknown';
