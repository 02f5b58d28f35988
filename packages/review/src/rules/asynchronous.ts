/** Whether a call goes on after it has returned: it gives a promise, a coroutine or a task. */
import { importedAs } from '../analysis/symbols/exits.ts';
import { isLogging } from '../analysis/values/builtins.ts';
import { COLLECTION } from '../analysis/values/collection.ts';
import { unknown } from '../analysis/values/value.ts';
import { type Call, type Code, type Fn, isJavaScript } from '../syntax/code.ts';
import { localsIn } from '../syntax/walk.ts';
import { ACQUIRE, LOCK, SENDS_MESSAGE, words } from '../vocabulary.ts';
import { CALLBACK, CHAINS, isAwaited, nestings, useOf } from './unawaited.ts';

/**
 * `plausibly`: something speaks for it, but correct code can look the same. `perhaps`: the call was not followed,
 * and nothing speaks for or against it. `hardly`: it stands where the work would, and only its name speaks against it.
 */
export type Likelihood = 'yes' | 'probably' | 'plausibly' | 'perhaps' | 'hardly' | 'no';

/** Where a call stands. */
export interface Context {
  readonly fn: Fn;
  /** The code around the call awaits something. If not, the call is likely to be the work itself. */
  readonly awaitsOther: boolean;
}

/** These match the receiver and the name, joined by dots. */
const MAKES_PROMISE =
  /^(Promise\.(all|allSettled|race|any)|asyncio\.gather|Task\.(Run|When\w+|Factory\.StartNew))$/;
/** Code may hold a lock only to start such a task once. */
const STARTS_IN_BACKGROUND = /^(create_task|ensure_future|run_in_executor)$/;
const ASYNCHRONOUS_TYPE = /Promise|Awaitable|Coroutine|^Func<.*Task\b/;

export function isAsynchronous(call: Call, context: Context): Likelihood {
  const likelihood = asWork(call, context);
  if (likelihood === 'no' || !seemsToPassOutcome(call, context)) return likelihood;
  if (passesError(call)) return 'no';
  if (likelihood === 'yes') return 'plausibly';
  // A handler such as `onTick` may be the last step of the work, and any callback may be the only one.
  return HANDLER.test(call.name) || !context.awaitsOther ? 'hardly' : 'no';
}

function asWork(call: Call, context: Context): Likelihood {
  const { fn } = context;
  const { language } = fn.unit;
  const parameter = call.of ? undefined : fn.parameters.find(({ name }) => name === call.name);
  // It runs when the caller iterates, but it may only hand out what was read under the lock.
  if (call.callee === 'iterator') return 'plausibly';
  if (call.callee) return call.callee === 'async' ? 'yes' : 'no';
  if (ASYNCHRONOUS_TYPE.test(parameter?.type ?? '') || MAKES_PROMISE.test(pathOf(call).join('.')))
    return 'yes';
  if (language === 'csharp') return call.name.endsWith('Async') ? 'yes' : 'no';
  if (STARTS_IN_BACKGROUND.test(call.name)) return 'probably';
  if (isJavaScript(language)) return inJavaScript(call, context, parameter !== undefined);
  if (isSynchronous(call, fn) || seemsSynchronous(call, fn) || !isLikeAwaited(call, fn)) return 'no';
  return isAwaitedElsewhere(call, fn) ? 'probably' : 'plausibly';
}

function inJavaScript(call: Call, { fn, awaitsOther }: Context, isParameter: boolean): Likelihood {
  if (call.makes) return call.name === 'Promise' ? 'probably' : 'no';
  if (CHAINS.test(call.name)) return 'yes';
  if (isSynchronous(call, fn)) return 'no';
  if (CONVERTS_OR_LISTENS.test(call.name) && isLikeAwaited(call, fn)) return 'hardly';
  if (seemsSynchronous(call, fn)) return awaitsOther ? 'no' : 'hardly';
  const callback = callbackOf(call, fn);
  if (isAwaitedElsewhere(call, fn) || callback === 'yes') return 'probably';
  // A service can have methods of both kinds, such as `db.update()` and `db.getStats()`.
  if (isLikeAwaited(call, fn) || callback === 'plausibly') return awaitsOther ? 'plausibly' : 'probably';
  if (ARRAY_OR_STRING_METHOD.test(call.name)) return 'no';
  // Code that locks across processes nearly always waits for something. If it awaits nothing else, this is it.
  return !awaitsOther || (isParameter && !AMBIGUOUS_CALLBACK.test(call.name)) ? 'probably' : 'perhaps';
}

/** `db.orders.where(…).update(…)` as `db`, `orders`, `where` and `update`. */
export function pathOf(code: Code | undefined): string[] {
  if (code?.is === 'call' || code?.is === 'member') return [...pathOf(code.of), code.name];
  if (code?.is === 'index') return pathOf(code.of);
  return code === undefined ? [] : [code.is === 'name' ? code.name : code.is === 'self' ? 'self' : ''];
}

/** Koa's `next()` and the `callback` of `withLock(key, callback)` are the work, and others only report its end. */
const AMBIGUOUS_CALLBACK = /^(cb|next)$|callback$/i;
const HANDLER = /^on[A-Z]/;
const ERROR = /^(e|ex)$|err(or)?$|exception$/i;

/** `next(error)`, `callback(null, result)`, `done()`, or `onSuccess(result)` after the work. */
function seemsToPassOutcome(call: Call, { fn, awaitsOther }: Context): boolean {
  const { of, name, args } = call;
  if (of !== undefined || !(CALLBACK.test(name) || name === 'reject')) return false;
  if (importedAs(name, true, fn.unit) !== undefined && !isVariable(name, fn)) return false;
  if (/^(done|resolve|reject)$/.test(name)) return true;
  if (HANDLER.test(name)) return awaitsOther && ![LOCK, ACQUIRE].some((one) => one.test(words(name)));
  const value = args[0]?.value;
  if (value === undefined || !AMBIGUOUS_CALLBACK.test(name)) return false;
  // Middleware passes its request on to the work, as in `next(request)`.
  const passesRequest = !awaitsOther && value.is === 'name';
  return (
    (name === 'next' && !passesRequest) ||
    passesError(call) ||
    (value.is === 'constant' && value.value === null)
  );
}

/** `next(error)` or `next(new NotFound())`. */
function passesError({ name, args }: Call): boolean {
  const value = args[0]?.value;
  if (value?.is === 'call' && value.makes && name === 'next') return true;
  return value !== undefined && 'name' in value && ERROR.test(value.name);
}

const BUILT_IN =
  /^(JSON|Math|Object|Array|String|Number|BigInt|Boolean|Date|Promise|Buffer|structuredClone|assert|setInterval|clear(Interval|Timeout))$/;
const CONVERTS_OR_LISTENS =
  /^((to|is|has|log|format|parse|serialize)([A-Z_]\w*)?|on|once|off|emit|(add|remove)\w*Listener|unref)$/;
/** Without those that are also common names for a query, such as `find`. */
const ARRAY_OR_STRING_METHOD =
  /^(map|flatMap|forEach|filter|reduce|some|every|includes|slice|splice|concat|join|split|sort|reverse|at|trim|shift|unshift|pop)$/;
const RESPONSE = /^(res|resp|reply|response|\w*Response)$/;
/** The context of a request also leads to the application's services. */
const REQUEST_CONTEXT = /^(c|ctx|context|h)$/;

/** A function of the language, or a change of a collection in memory. */
const isSynchronous = (call: Call, fn: Fn): boolean =>
  BUILT_IN.test(pathOf(call)[0] ?? '') || /\wSync$/.test(call.name) || isCollection(call.of, fn);

/** It is named like a conversion, a log entry or a response. */
function seemsSynchronous(call: Call, fn: Fn): boolean {
  const path = pathOf(call);
  const [root = '', second = ''] = path;
  // A queue also has a `push`, and a table a `count`.
  const logs =
    isLogging(call.name, call.of && unknown(path.slice(0, -1).join('.'))) && !isLikeAwaited(call, fn);
  return (
    logs ||
    CONVERTS_OR_LISTENS.test(call.name) ||
    RESPONSE.test(root) ||
    (REQUEST_CONTEXT.test(root) && SENDS_MESSAGE.test(words(second)))
  );
}

function isCollection(receiver: Code | undefined, { body, owner, unit }: Fn): boolean {
  const initial =
    receiver?.is === 'name'
      ? (localsIn(body).get(receiver.name) ?? unit.constants.get(receiver.name))
      : receiver?.is === 'member' && receiver.of.is === 'self' && owner?.fields.get(receiver.name);
  return !!initial && initial.is === 'call' && initial.makes === true && COLLECTION.test(initial.name);
}

/**
 * The function awaits the same call elsewhere, or another one on the same service. A local variable is rather a
 * result, such as a record, whose methods are of both kinds.
 */
function isLikeAwaited(call: Call, fn: Fn): boolean {
  const subjectOf = (code: Code): string => {
    const path = pathOf(code);
    return path.slice(0, path[0] === 'self' ? 2 : 1).join('.');
  };
  return isAwaitedElsewhere(call, fn, localsIn(fn.body).has(subjectOf(call)) ? fullNameOf : subjectOf);
}

const fullNameOf = (code: Code): string => pathOf(code).join('.');

/** The function awaits a call of the same name. */
function isAwaitedElsewhere(call: Call, { body }: Fn, nameOf = fullNameOf): boolean {
  const isLike = (code: Code): boolean =>
    code.is === 'call' && isAwaited(code) && nameOf(code) === nameOf(call);
  return /^\w/.test(nameOf(call)) && nestings(body, isLike).length > 0;
}

/** Whether it is given a function that is `async` or returns a promise, as in `items.forEach(async (item) => …)`. */
export function callbackOf({ of, args }: Call, fn: Fn): 'yes' | 'plausibly' | 'no' {
  const operands = [...(of?.is === 'function' ? [of] : []), ...args.map(({ value }) => value)];
  const results = operands.flatMap((code): Likelihood | Likelihood[] => {
    if (code.is === 'name') {
      const isAsync = [...fn.unit.functions, ...fn.unit.nested].some(
        (one) => one.isAsync && !one.owner && one.name === code.name,
      );
      return isAsync && !isVariable(code.name, fn) ? 'yes' : 'no';
    }
    if (code.is !== 'function') return 'no';
    if (code.fn.isAsync) return 'yes';
    return nestings(code.fn.body, ({ is }) => is === 'call')
      .filter((nesting) => useOf(nesting, code.fn) === 'returned')
      .map(([call]) => isAsynchronous(call as Call, { fn, awaitsOther: true }));
  });
  if (results.includes('yes')) return 'yes';
  return results.includes('probably') || results.includes('plausibly') ? 'plausibly' : 'no';
}

/** It hides a function of the same name. */
function isVariable(name: string, { parameters, body }: Fn): boolean {
  const value = localsIn(body).get(name);
  return parameters.some((one) => one.name === name) || (value !== undefined && value.is !== 'function');
}
