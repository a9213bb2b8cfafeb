"""Runs a generated workflow with the language's own constructs, in the sandbox or in a worker."""

import asyncio
import json
import os
import urllib.parse


class Declined(Exception):
    def __init__(self, outcome: str, step: str):
        super().__init__(outcome)
        self.step = step


class Run:
    def __init__(self, payload: dict, job, id: str, signal_timeout: type[Exception]):
        self.payload = payload
        self.job = job
        self.id = id
        self.signal_timeout = signal_timeout
        self.path = []

    async def to_end(self) -> list:
        """Returns the path."""
        await self.run(self.payload["workflow"], "")
        return list(self.path)

    async def run(self, node: dict, suffix: str) -> None:
        await getattr(self, f"run_{node['kind']}")(node, node["name"] + suffix, suffix)

    async def request(self, method: str, body: str = "") -> str:
        server = urllib.parse.urlsplit(self.payload["effects"])
        reader, writer = await asyncio.open_connection(server.hostname, server.port)
        try:
            head = f"{method} / HTTP/1.1\r\nhost: {server.netloc}\r\nconnection: close\r\ncontent-length: {len(body)}"
            writer.write(f"{head}\r\n\r\n{body}".encode())
            return (await reader.read()).decode().split("\r\n\r\n")[1]
        finally:
            writer.close()

    async def run_step(self, node: dict, name: str, _suffix: str) -> None:
        async def work() -> str:
            outcome = await self.request("POST", json.dumps({"id": self.id, "name": name, "path": self.path}))
            if outcome == "crash":
                os._exit(70)
            await asyncio.sleep(node["ms"] / 1000)
            if outcome.startswith("declined"):
                raise Declined(outcome, name)
            return outcome

        if node["prepares"]:
            await self.request("GET")
        try:
            self.path.append([name, await self.job.step(name, work)])
        except Declined as error:
            self.path.append([name, str(error)])
            raise

    async def run_sleep(self, node: dict, name: str, _suffix: str) -> None:
        await self.job.sleep(name, f"{node['ms']}ms")
        self.path.append([name, "elapsed"])

    async def run_signal(self, node: dict, name: str, _suffix: str) -> None:
        timeout = None if node["timeout_ms"] is None else f"{node['timeout_ms']}ms"
        try:
            self.path.append([name, await self.job.wait_for_signal(name, timeout=timeout)])
        except self.signal_timeout:
            self.path.append([name, "timed out"])

    async def run_children(self, node: dict, name: str, _suffix: str) -> None:
        async def start() -> list[str]:
            return [
                self.job.enqueue("child", {"parent": self.id, "name": name, "index": index, "dies": dies})
                for index, dies in enumerate(node["dies"])
            ]

        ids = await self.job.step(name, start)
        self.path.append([name, "started"])
        children = await self.job.wait_for_jobs(f"{name}-join", ids)
        outcomes = [str(child.result) if child.status == "completed" else child.status for child in children]
        self.path.append([f"{name}-join", " ".join(outcomes)])

    async def run_sequence(self, node: dict, _name: str, suffix: str) -> None:
        for part in node["parts"]:
            await self.run(part, suffix)

    async def run_loop(self, node: dict, _name: str, suffix: str) -> None:
        for index in range(node["times"]):
            await self.run(node["body"], f"{suffix}.{index}")

    async def run_try(self, node: dict, name: str, suffix: str) -> None:
        try:
            await self.run(node["body"], suffix)
        except* Declined as group:
            self.path.append([name, f"caught {first_error(group).step}"])
            await self.run(node["catch"], suffix)
            if node["rethrows"]:
                raise

    async def run_all(self, node: dict, _name: str, suffix: str) -> None:
        if not node["is_group"]:
            await asyncio.gather(*(self.run(part, suffix) for part in node["parts"]))
            return
        async with asyncio.TaskGroup() as group:
            for part in node["parts"]:
                group.create_task(self.run(part, suffix))

    async def run_race(self, node: dict, name: str, suffix: str) -> None:
        tasks = [asyncio.create_task(self.run(part, suffix)) for part in node["parts"]]
        try:
            [winner], _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
        winner.result()
        self.path.append([name, f"won by {tasks.index(winner)}"])

    async def run_timeout(self, node: dict, name: str, suffix: str) -> None:
        try:
            await asyncio.wait_for(self.run(node["body"], suffix), node["ms"] / 1000)
        except TimeoutError:
            self.path.append([name, "expired"])


def first_error(error: BaseException) -> BaseException:
    return first_error(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else error
