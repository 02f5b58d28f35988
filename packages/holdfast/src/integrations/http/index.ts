/** `holdfast/http`: holds a lock or a permit for as long as a request or a stream lasts. */
export { isUnavailable } from './unavailable.ts';
export { useForRequest } from './use-for-request.ts';
export { useForStream } from './use-for-stream.ts';
