/** Old client versions that ship no types. */
declare module 'ioredis4';
declare module 'redis3';
