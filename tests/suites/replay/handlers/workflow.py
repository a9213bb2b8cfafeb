"""Runs a generated workflow with the language's own constructs, in the sandbox or in a worker."""

import asyncio
import json
import logging
import os
import re
import urllib.parse
from dataclasses import dataclass, field

import jobq

# In the sandbox, each daemon's copy of this file says `old` or `new`.
VERSION = None


@dataclass
class Scope:
    """The handler, or a step that has a body."""

    name: str
    path: list[list[str]] = field(default_factory=list)
    has_ended: bool = False


class Declined(Exception):
    code = "E51"
    status = 402


def failure_of(error: jobq.StepFailed, name: str) -> str:
    """Returns the outcome that a step has failed with, and checks rule 3."""
    found = re.search(r"([\w-]+) (step\S+) #\d+", error.message)
    outcome, verdict, origin = found.group(0, 1, 2)
    has_fields = (error.name, error.code, error.status) == ("Declined", "E51", 402)
    if error.step != name or (verdict == "error" and origin == name and not has_fields):
        return f"a damaged {outcome}"
    return outcome


async def handle(payload: dict, ctx: jobq.Context) -> dict:
    return await Run(payload, ctx).to_end()


class Run:
    def __init__(self, payload: dict, ctx: jobq.Context):
        self.payload = payload
        self.ctx = ctx
        self.choices = {}
        self.world = {}

    async def to_end(self) -> dict:
        """Returns the path and the choices."""
        self.world = await self.ask("start", version=VERSION)
        handler = Scope("")
        try:
            await self.run(self.payload["workflow"], "", handler)
            return {"path": handler.path, "choices": self.choices}
        except jobq.StepFailed:
            logging.info(json.dumps({"path": handler.path, "choices": self.choices}))
            raise
        finally:
            handler.has_ended = True

    async def ask(self, action: str, **arguments):
        body = json.dumps({"number": self.payload["world"], "action": action, "arguments": arguments})
        server = urllib.parse.urlsplit(self.payload["effects"])
        reader, writer = await asyncio.open_connection(server.hostname, server.port)
        try:
            head = f"POST / HTTP/1.1\r\nhost: {server.netloc}\r\nconnection: close\r\ncontent-length: {len(body)}"
            writer.write(f"{head}\r\n\r\n{body}".encode())
            response = await reader.read()
            return json.loads(response.partition(b"\r\n\r\n")[2])
        finally:
            writer.close()

    async def have_effect(self, node: dict, step: str, scope: Scope) -> dict:
        report = {"scope": scope.name, "path": scope.path, "is_late": scope.has_ended, "choices": self.choices}
        outcome = await self.ask("effect", step=step, attempt=self.ctx.attempt, start=self.world["start"], **report)
        if outcome == "crash":
            os._exit(70)
        await asyncio.sleep(node["ms"] / 1000)
        delay = self.payload["delay_ms"] / 1000
        match outcome.split()[0]:
            case "error":
                raise Declined(outcome)
            case "fatal":
                raise jobq.Fatal(outcome)
            case "retry-after":
                raise jobq.RetryAfter(outcome, seconds=delay)
            case "snooze":
                raise jobq.Snooze(seconds=delay)
        return {"outcome": outcome, "pair": (1, 2)}

    async def run(self, node: dict, suffix: str, scope: Scope) -> None:
        await getattr(self, f"run_{node['kind']}")(node, node["name"] + suffix, suffix, scope)

    async def run_step(self, node: dict, name: str, suffix: str, scope: Scope) -> None:
        async def work() -> dict:
            if node["body"] is None:
                return await self.have_effect(node, name, scope)
            inner = Scope(name)
            try:
                await self.run(node["body"], suffix, inner)
                return await self.have_effect(node, name, inner)
            finally:
                inner.has_ended = True

        try:
            if node["is_once"]:
                value = await self.ctx.step_once(name, work)
            else:
                value = await self.ctx.step(name, work, tries=node["tries"])
        except jobq.StepFailed as error:
            scope.path.append([name, failure_of(error, name)])
            raise
        is_stored = value["pair"] == [1, 2]
        scope.path.append([name, value["outcome"] if is_stored else f"an unstored {value['outcome']}"])

    async def run_sleep(self, node: dict, name: str, _suffix: str, scope: Scope) -> None:
        await self.ctx.sleep(name, f"{node['ms']}ms")
        scope.path.append([name, "elapsed"])

    async def run_signal(self, node: dict, name: str, _suffix: str, scope: Scope) -> None:
        timeout = None if node["timeout_ms"] is None else f"{node['timeout_ms']}ms"
        try:
            scope.path.append([name, await self.ctx.wait_for_signal(name, timeout=timeout)])
        except jobq.SignalTimeout:
            scope.path.append([name, "timed out"])

    async def run_children(self, node: dict, name: str, _suffix: str, scope: Scope) -> None:
        async def start() -> list[str]:
            payloads = [{"name": name, "index": index, "dies": dies} for index, dies in enumerate(node["dies"])]
            return [self.ctx.enqueue("child", payload) for payload in payloads]

        ids = await self.ctx.step(name, start)
        scope.path.append([name, "started"])
        children = await self.ctx.wait_for_jobs(f"{name}-join", ids)
        outcomes = [str(child.result) if child.status == "completed" else child.status for child in children]
        scope.path.append([f"{name}-join", " ".join(outcomes)])

    async def run_sequence(self, node: dict, _name: str, suffix: str, scope: Scope) -> None:
        for part in node["parts"]:
            await self.run(part, suffix, scope)

    async def run_loop(self, node: dict, _name: str, suffix: str, scope: Scope) -> None:
        for index in range(node["times"]):
            await self.run(node["body"], f"{suffix}.{index}", scope)

    async def run_try(self, node: dict, name: str, suffix: str, scope: Scope) -> None:
        try:
            await self.run(node["body"], suffix, scope)
        except jobq.StepFailed as error:
            scope.path.append([name, f"caught {error.step}"])
            await self.run(node["catch"], suffix, scope)
            if node["rethrows"]:
                raise

    async def run_all(self, node: dict, _name: str, suffix: str, scope: Scope) -> None:
        slots = asyncio.Semaphore(node["slots"] or len(node["parts"]))

        async def run_part(part: dict) -> None:
            async with slots:
                await self.run(part, suffix, scope)

        if not node["is_group"]:
            await asyncio.gather(*map(run_part, node["parts"]))
            return
        try:
            async with asyncio.TaskGroup() as group:
                for part in node["parts"]:
                    group.create_task(run_part(part))
        except ExceptionGroup as errors:
            # Outcomes arrive one at a time, so the first failure has cancelled the other parts.
            [error] = errors.exceptions
            raise error from None

    async def run_race(self, node: dict, name: str, suffix: str, scope: Scope) -> None:
        tasks = [asyncio.create_task(self.run(part, suffix, scope)) for part in node["parts"]]
        try:
            [winner], _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
        winner.result()
        scope.path.append([name, f"won by {tasks.index(winner)}"])

    async def run_change(self, node: dict, _name: str, suffix: str, scope: Scope) -> None:
        is_new = self.world["is_changed"]
        if is_new and node["cause"] == "patched":
            is_new = self.ctx.patched(node["name"])
        choice = "new" if is_new else "old"
        self.choices[node["name"]] = choice
        await self.run(node[choice], suffix, scope)

    async def run_pause(self, node: dict, _name: str, suffix: str, scope: Scope) -> None:
        if node["uses"] == "timer":
            await asyncio.sleep(0.02)
        else:
            await self.ask("pause")
        await self.run(node["body"], suffix, scope)

    async def run_timer(self, node: dict, name: str, suffix: str, scope: Scope) -> None:
        try:
            await asyncio.wait_for(self.run(node["body"], suffix, scope), node["ms"] / 1000)
        except TimeoutError:
            scope.path.append([name, "expired"])

    async def run_unawaited(self, node: dict, name: str, suffix: str, scope: Scope) -> None:
        self.ctx.sleep(name, "1d")
        await self.run(node["body"], suffix, scope)
