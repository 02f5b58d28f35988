/** The baseline for `holdfast ls`, as a program. Its argument is the server's port. */
import { scanLocks } from './scan.ts';
import { ioredis } from './sides.ts';

const redis = await ioredis({ port: Number(process.argv[2]) });
await scanLocks(redis);
redis.disconnect();
