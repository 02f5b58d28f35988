/**
 * What people type or paste, by the page below docs/ that has to be among the first three results. Pages are
 * reworded all the time, so this names no headings, and leaves out searches that several pages could answer.
 */
export const SEARCHES: Readonly<Record<string, readonly string[]>> = {
  'start/questions': [
    'two workers ran at the same time',
    'how many callers are waiting',
    'how to extend my lock',
    'lock never released',
    'Connection is closed.',
    "Error: Cannot find module 'holdfast'",
    'Jest did not exit one second after the test run has completed.',
    'Cannot extend an already-expired lock.',
  ],
  'start/timeouts': ['timeout', 'how long should the ttl be'],
  'guides/read-write': ['read write lock'],
  'guides/shutdown': ['shutdown', 'Docker'],
  'recipes/limit-a-rate': ['rate limit', 'throttling', '429'],
  'recipes/handle-a-webhook-once': ['webhook'],
  'recipes/hold-a-document-or-seat': ['stop two people editing the same document'],
  'stack/http': ['Express middleware'],
  'stack/nestjs': ['NestJS', 'nestjs cron runs on every instance'],
  'stack/nextjs': ['Next.js'],
  'tools/run': ['run shell script under lock'],
  'operations/upgrading': ['upgrade from 2.0 to 3.0', 'upgrade from 3.0 to 4.0'],
  'operations/telemetry': ['alert'],
  'operations/limits': ['ERR max number of clients reached'],
  'operations/troubleshooting': [
    'stuck',
    "process won't exit",
    'force unlock',
    'econnrefused',
    '[ioredis] Unhandled error event: Error: connect ECONNREFUSED 127.0.0.1:6379',
    'getaddrinfo ENOTFOUND redis',
    'NOAUTH Authentication required.',
    'MOVED 3999 127.0.0.1:6381',
    'LOADING Redis is loading the dataset in memory',
    "OOM command not allowed when used memory > 'maxmemory'.",
    "ReplyError: CROSSSLOT Keys in request don't hash to the same slot",
    'MaxRetriesPerRequestError: Reached the max retries per request limit (which is 20).',
    'ExecutionError: The operation was unable to achieve a quorum during its retry window.',
  ],
};
