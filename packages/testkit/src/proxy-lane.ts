/*
 * One direction of a proxied connection. Arriving bytes are queued, and forwarded when their delay has
 * elapsed and the direction is open. The end of the stream is queued as well, so that silence and delay apply
 * to it, too.
 */
import type { Socket } from 'node:net';

export type Gate = 'open' | 'hold' | 'drop';

/**
 * The state of one direction, which all connections of the proxy share. The proxy changes it while
 * connections are open.
 */
export interface DirectionState {
  gate: Gate;
  delayMs: number;
  passedBytes: number;
  droppedBytes: number;
}

/** How many bytes may be queued before the lane stops reading from its source. */
const LIMIT_BYTES = 4 << 20;

type Item = { dueMs: number } & ({ bytes: Buffer } | { end: 'fin' | 'rst' });

/**
 * Closes by RST if possible. While an `end()` is pending, `resetAndDestroy` fails with EINVAL and leaks the
 * handle.
 */
export function resetSocket(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  else socket.resetAndDestroy();
}

export class Lane {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #state: DirectionState;
  readonly #queue: Item[] = [];
  #queuedBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Set once bytes were dropped, since TCP never delivers anything after a gap. */
  #broken = false;

  constructor(from: Socket, to: Socket, state: DirectionState) {
    this.#from = from;
    this.#to = to;
    this.#state = state;
    from.on('data', (bytes: Buffer) => this.#enqueue({ dueMs: this.#due(), bytes }));
    from.on('end', () => this.#enqueue({ dueMs: this.#due(), end: 'fin' }));
    from.on('error', () => this.#enqueue({ dueMs: this.#due(), end: 'rst' }));
    to.on('drain', () => this.pump());
    to.on('close', () => clearTimeout(this.#timer));
  }

  /** Forwards everything that is due. Called when bytes arrive, a delay ends, or the direction opens. */
  pump(): void {
    clearTimeout(this.#timer);
    while (this.#queue[0] && this.#canForward(this.#queue[0])) this.#forward(this.#queue.shift() as Item);
    if (this.#queuedBytes < LIMIT_BYTES && this.#from.isPaused()) this.#from.resume();
    const [next] = this.#queue;
    // Needed even if the next item has become due just now, since there may be no other event that would pass
    // it on.
    if (next && this.#isOpen())
      this.#timer = setTimeout(() => this.pump(), Math.max(0, Math.ceil(next.dueMs - performance.now())));
  }

  #due(): number {
    return performance.now() + this.#state.delayMs;
  }

  #enqueue(item: Item): void {
    this.#queue.push(item);
    if ('bytes' in item) this.#queuedBytes += item.bytes.length;
    if (this.#queuedBytes >= LIMIT_BYTES) this.#from.pause();
    this.pump();
  }

  #canForward({ dueMs }: Item): boolean {
    return dueMs <= performance.now() && this.#isOpen();
  }

  #isOpen(): boolean {
    return this.#state.gate !== 'hold' && (this.#drops() || !this.#to.writableNeedDrain);
  }

  #drops(): boolean {
    return this.#broken || this.#state.gate === 'drop';
  }

  #forward(item: Item): void {
    if ('bytes' in item) this.#forwardBytes(item.bytes);
    else if (this.#drops()) this.#broken = true;
    else if (item.end === 'fin') this.#to.end();
    else resetSocket(this.#to);
  }

  #forwardBytes(bytes: Buffer): void {
    this.#queuedBytes -= bytes.length;
    if (this.#drops()) {
      this.#broken = true;
      this.#state.droppedBytes += bytes.length;
    } else if (this.#to.writable) {
      this.#state.passedBytes += bytes.length;
      this.#to.write(bytes);
    }
  }
}
