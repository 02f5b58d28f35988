/**
 * Words that should find a section although its heading lacks them: synonyms, other libraries' terms and
 * Redis's errors. A key is the section's address below docs/, or begins with examples/. A test checks that it
 * exists.
 */
export const KEYWORDS: Readonly<Record<string, string>> = {
  'start/locks.html#locks':
    'mutex, critical section, synchronized, withLock, runExclusive, distributed locking, mutual exclusion, pessimistic, race condition, quickstart, getting started',
  'start/locks.html#skip-the-work-if-the-lock-is-taken': 'nonblocking, nowait, withoutOverlapping',
  'start/locks.html#work-that-blocks-the-event-loop':
    'CPU bound, CPU intensive, worker_threads, piscina, blocked, blocking, lag',
  'start/locks.html#long-work-is-the-lock-still-yours':
    'onLockLost, onCompromised, AbortController, AbortSignal',
  'start/locks.html#calling-from-a-timer': 'setInterval, unhandledRejection',
  'start/semaphores.html#limit-concurrency':
    'bulkhead, maxConcurrent, parallelism, weighted, counting, RSemaphore, SemaphoreSlim',
  'start/timeouts.html#ttlms': 'leaseTime, lockTimeout, lockDuration, expiration, visibility',
  'start/timeouts.html#waitms': 'waitTime, acquireTimeout',
  'start/timeouts.html#maxholdms': 'lockAtMostFor, maxExecutionTime, maxOccupationTime',
  'start/timeouts.html#minholdms': 'lockAtLeastFor',
  'start/timeouts.html#cooldownms': 'lockDelay',
  'start/choosing.html#is-a-hand-written-lock-enough': 'SETNX',
  'start/concepts.html#how-it-works': 'spinlock, handoff, algorithm',
  'start/concepts.html#terms': 'glossary, terminology',
  'start/install.html#installing': 'E404, ERR_MODULE_NOT_FOUND, ERESOLVE',
  'start/install.html#import-and-require': 'ESM, CJS, ERR_REQUIRE_ESM',
  'start/before-production.html#persistence': 'allkeys-lru, volatile-lru, durability',
  'guides/fencing.html#refuse-late-writes-with-fencing-tokens':
    'zombie, GC, garbage collection, epoch, sequencer, FencedLock',
  'guides/several-locks.html#all-or-nothing': 'MultiLock, multiple resources',
  'guides/several-locks.html#the-same-lock-again': 'recursive, reentrancy, re-entrant, ReentrantLock, RLock',
  'guides/pass-a-lock.html#durable-workflows-such-as-inngest': 'durable execution, step.run',
  'guides/read-write.html#read-write-locks': 'rwlock, RWMutex, shared exclusive',
  'guides/transactions.html#read-modify-write-in-redis':
    'optimistic, compare-and-swap, CAS, WatchError, atomic update',
  'guides/overload.html#overload-too-many-callers': 'load shedding, maxPending, LIFO, contention',
  'guides/redlock.html#is-a-quorum-worth-it': 'high availability, consensus, Raft, etcd, ZooKeeper, Consul',
  'guides/redlock.html#clocks': 'drift, skew',
  'guides/scheduled-jobs.html#scheduled-jobs': 'ShedLock, onOneServer, CronJob, scheduler, Quartz',
  'guides/shutdown.html#in-docker-and-kubernetes': 'k8s',
  'guides/testing.html#in-your-unit-tests': 'mock, stub',
  'stack/adapters.html#clients-and-adapters': 'share, reuse, existing connection',
  'recipes/limit-a-rate.html#call-an-api-with-a-rate-limit':
    'throttle, throttling, p-throttle, ratelimit, limiter, limiting, Bottleneck, leaky bucket, sliding window, quota, RPS, QPS',
  'recipes/elect-a-leader.html#elect-a-leader':
    'singleton, election, LeaderLatch, active passive, standby, master',
  'recipes/fill-a-cache.html#fill-invalidate-and-refresh-a-cache':
    'thundering herd, dogpile, memoize, single flight, coalescing',
  'examples/recipes/serve-a-stale-value.html#serve-a-stale-value-while-refreshing': 'revalidate, SWR',
  'recipes/handle-a-webhook-once.html#handle-a-webhook-once':
    'idempotency, idempotent, dedupe, deduplicate, deduplication, exactly once, duplicate',
  'recipes/carry-on-without-redis.html#fail-open-carry-on-without-redis':
    'circuit breaker, fallback, degradation',
  'recipes/run-a-batch.html#run-a-batch-under-a-limit': 'pLimit, pMap, PQueue',
  'recipes/postgres.html#a-lock-around-a-postgresql-transaction':
    'advisory, pg_advisory, SQL, MySQL, ORM, Prisma',
  'recipes/hold-a-document-or-seat.html#hold-a-document-or-seat-for-a-user': 'double booking',
  'reference/leases.html#ways-to-acquire': 'asyncDispose, RAII',
  'operations/limits.html#steady-memory': 'growing, cleanup',
  'recipes/tenants.html#limit-jobs-per-tenant': 'noisy neighbour, noisy neighbor, multitenant',
  'examples/recipes/show-what-is-locked.html#show-what-is-locked': 'isLocked, isBusy',
  'reference/safety.html#safety':
    'split brain, network partition, netsplit, Jepsen, consistency, correctness',
  'reference/safety.html#on-one-server': 'first come first served',
  'reference/safety.html#when-the-queue-is-not-fair': 'starvation, fairness',
  'reference/options.html#names-and-prefixes': 'namespace',
  'operations/troubleshooting.html#a-lock-is-stuck': 'orphaned, abandoned, dangling',
  'operations/troubleshooting.html#calls-time-out': 'ExecutionError, ResourceLockedError, LockError',
  'operations/troubleshooting.html#errors-from-redis-or-its-client':
    'ECONNREFUSED, ECONNRESET, ENOTFOUND, ETIMEDOUT, EHOSTUNREACH, ENETUNREACH, EPIPE, READONLY, NOAUTH, WRONGPASS, CROSSSLOT, MOVED, CLUSTERDOWN, NOSCRIPT, OOM, MISCONF, ReplyError',
  'operations/troubleshooting.html#redis-is-behind': 'LOADING, latency',
  'operations/troubleshooting.html#a-lock-expired-during-the-work':
    'lock expired, LostLockError, LockNotOwnedError, IllegalMonitorStateException',
  'operations/troubleshooting.html#the-process-does-not-exit': 'detectOpenHandles',
  'operations/troubleshooting.html#how-do-i-retry': 'retries, exponential backoff, jitter',
  'operations/troubleshooting.html#how-do-i-extend-a-lock':
    'Redisson watchdog timer, lockWatchdogTimeout, heartbeat, autorenew, autoextend, renewal, automatic extension, prolong',
  'operations/operating.html#if-resharding-is-interrupted': 'TRYAGAIN',
  'operations/permissions.html#permissions-acl': 'NOPERM',
  'operations/limits.html#connections': 'maxclients',
  'operations/telemetry.html#monitoring-metrics-and-traces': 'observability, Grafana, OTel, logging',
  'reference/safety.html#on-one-server-with-replicas': 'NOREPLICAS',
  'tools/cli.html#tls': 'SSL, self-signed certificate',
  'tools/run.html#holdfast-run': 'flock, lockfile',
};
