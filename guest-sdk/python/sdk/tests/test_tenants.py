import asyncio
import json
import unittest
from dataclasses import replace

from jobq import AsyncClient, Client, NotFound, Unauthorized, WrongState

from .daemon import OPERATOR_TOKEN, WAIT_TIMEOUT, Daemon
from .proxy import proxy

SCRIPT = "export function handle() {}"


class TenantTest(unittest.TestCase):
    daemon: Daemon
    operator: Client

    @classmethod
    def setUpClass(cls) -> None:
        cls.daemon = Daemon(token="the-token-of-acme")
        cls.addClassCleanup(cls.daemon.close)
        cls.operator = Client(cls.daemon.url, token=OPERATOR_TOKEN, timeout=WAIT_TIMEOUT)

    def client_with(self, token: str | None) -> Client:
        assert token
        return Client(self.daemon.url, token=token, timeout=WAIT_TIMEOUT)

    def test_a_tenant_is_created_suspended_resumed_and_deleted(self) -> None:
        created = self.operator.set_tenant("globex", plan="free")
        self.assertNotIn(str(created.token), repr(created))
        self.assertEqual(self.operator.get_tenant("globex"), replace(created, token=None))
        globex = self.client_with(created.token)
        globex.deploy("globex.work", SCRIPT, language="js")

        suspended = self.operator.set_tenant("globex", suspended=True)
        self.assertEqual(suspended, replace(created, suspended=True, token=None))
        with self.assertRaises(WrongState) as refusal:
            globex.enqueue("globex.work")
        self.assertEqual(refusal.exception.code, "suspended")
        self.operator.set_tenant("globex", suspended=False)
        globex.enqueue("globex.work")

        self.operator.delete_tenant("globex")
        with self.assertRaises(NotFound):
            self.operator.get_tenant("globex")

    def test_rotating_replaces_a_token_that_was_lost_with_its_response(self) -> None:
        responses = []

        def lose_the_first(method: str, request: bytes, response: bytes) -> bytes | None:
            responses.append(response)
            return None if len(responses) == 1 else response

        with proxy(self.daemon, lose_the_first) as url:
            created = Client(url, token=OPERATOR_TOKEN, timeout=WAIT_TIMEOUT).set_tenant("initech", plan="free")
        self.assertIsNone(created.token)

        rotated = self.operator.rotate_tenant_token("initech")
        self.assertEqual(self.client_with(rotated.token).list_deployments(), [])
        lost = json.loads(responses[0])
        with self.assertRaises(Unauthorized):
            self.client_with(lost["token"]).list_deployments()

    def test_the_list_of_tenants_has_every_page(self) -> None:
        # A page has 200 tenants.
        names = [f"paged-{number:03}" for number in range(201)]
        for name in names:
            self.operator.set_tenant(name, plan="free")

        listed = [tenant.name for tenant in self.operator.list_tenants() if tenant.name.startswith("paged-")]
        self.assertEqual(listed, names)

    def test_the_async_client_has_the_same_calls(self) -> None:
        async def main() -> None:
            operator = AsyncClient(self.daemon.url, token=OPERATOR_TOKEN, timeout=WAIT_TIMEOUT)
            created = await operator.set_tenant("hooli", plan="free", suspended=True)
            rotated = await operator.rotate_tenant_token("hooli")
            self.assertNotEqual(rotated.token, created.token)
            tenant = await operator.get_tenant("hooli")
            self.assertTrue(tenant.suspended)
            self.assertIn(tenant, await operator.list_tenants())
            await operator.delete_tenant("hooli")
            self.assertNotIn(tenant, await operator.list_tenants())

        asyncio.run(main())
