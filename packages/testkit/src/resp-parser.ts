import RedisParser from 'redis-parser';

/** One RESP2 reply. An error inside an array (EXEC) stays a value. */
export type Reply = string | number | null | ReplyError | Reply[];

/** An error reply; `code` is its first word (`WRONGTYPE`, `MOVED`, ...). */
export class ReplyError extends Error {
  override name = 'ReplyError';
  get code(): string {
    return this.message.split(' ', 1)[0] ?? '';
  }
}

const CRLF = '\r\n';

export function encodeCommand(args: readonly (string | number | Buffer)[]): Buffer {
  const parts: Buffer[] = [Buffer.from(`*${args.length}${CRLF}`)];
  for (const arg of args) {
    const bytes = Buffer.isBuffer(arg) ? arg : Buffer.from(String(arg));
    parts.push(Buffer.from(`$${bytes.length}${CRLF}`), bytes, Buffer.from(CRLF));
  }
  return Buffer.concat(parts);
}

/** Turns chunks of bytes into whole replies. Bulk strings are read as UTF-8. */
export class RespParser {
  readonly #replies: Reply[] = [];
  readonly #parser = new RedisParser({
    returnReply: (reply) => this.#replies.push(toReply(reply)),
    returnError: (error) => this.#replies.push(toReply(error)),
    returnFatalError: (cause) => {
      throw new Error('not a RESP2 reply', { cause });
    },
  });

  push(chunk: Buffer): Reply[] {
    this.#parser.execute(chunk);
    return this.#replies.splice(0);
  }
}

function toReply(parsed: unknown): Reply {
  if (parsed instanceof Error) return new ReplyError(parsed.message);
  return Array.isArray(parsed) ? parsed.map(toReply) : (parsed as Reply);
}
