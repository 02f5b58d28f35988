# The same as callers.mjs, for an example with either of redis-py's clients.
import asyncio, inspect, os, runpy, sys, threading
from concurrent.futures import ThreadPoolExecutor

example = runpy.run_path(sys.argv[1])
port, count = map(int, sys.argv[2:])
ended = threading.Event()


def call():
    client, run, worked = example["Redis"](host="127.0.0.1", port=port), example["run"], []

    def work():
        if not worked:
            os.write(1, b"in\n")
        worked.append(True)
        ended.wait()

    async def async_work():
        work()

    async def async_run():
        await run(client, async_work)
        await client.connection_pool.disconnect()

    asyncio.run(async_run()) if inspect.iscoroutinefunction(run) else run(client, work)
    if not worked:
        os.write(1, b"out\n")


with ThreadPoolExecutor(count) as pool:
    calls = [pool.submit(call) for _ in range(count)]
    sys.stdin.read()
    ended.set()
    for one in calls:
        one.result()
